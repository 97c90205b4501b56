import type { ExperimentSummary, Task } from '../../contract/api/objects.ts'
import type { RunState } from '../../contract/workload/states.ts'
import { isolationOf } from '../../contract/workload/tasks.ts'
import type { Style, Terminal } from '../terminal.ts'
import { type Column, plain, table } from './table.ts'
import { ago } from './time.ts'
import { logQuote } from '../../contract/messages/log-quote.ts'
import { transferText } from '../../contract/messages/transfers.ts'

export const stateStyle: Record<RunState, Style> = {
  Accepted: 'dim',
  Queued: 'yellow',
  Starting: 'cyan',
  Running: 'cyan',
  Succeeded: 'green',
  Failed: 'red',
  Stopped: 'yellow',
}

/** Returns the state, marked if the command has exited, its time limit is near, its GPUs are idle, or it has a warning. */
export const stateOf = (
  terminal: Terminal,
  {
    state,
    saving,
    suspended,
    oom_killed,
    warnings,
    time_limit_at,
    idle,
  }: Pick<ExperimentSummary, 'state' | 'saving' | 'suspended' | 'oom_killed' | 'warnings' | 'time_limit_at'> &
    Partial<Pick<ExperimentSummary, 'idle'>>,
): string =>
  (suspended ? terminal.paint('yellow', 'Suspended') : terminal.paint(stateStyle[state], state)) +
  (saving ? ' (saving)' : '') +
  (time_limit_at ? terminal.paint('yellow', ' (near time limit)') : '') +
  (idle ? terminal.paint('yellow', ` (GPUs idle for ${ago(idle.since)})`) : '') +
  (oom_killed ? terminal.paint('yellow', ' (OOM)') : '') +
  (warnings ? terminal.paint('yellow', ' (warning)') : '')

/** Returns the task's runtime, marked if it provides no isolation. */
export function runtimeOf(task: Pick<Task, 'runtime' | 'isolation'>): string {
  if (task.runtime === null) return '-'
  return task.isolation === 'none' ? `${task.runtime} (no isolation)` : task.runtime
}

const unique = (values: readonly (string | null)[]) =>
  [...new Set(values.filter((v) => v !== null))].join(',') || '-'

export function experimentTable(terminal: Terminal, experiments: readonly ExperimentSummary[]): string {
  const columns: Column<ExperimentSummary>[] = [
    { title: 'ID', cell: (e) => e.id },
    { title: 'NAME', cell: (e) => e.name },
    { title: 'STATE', cell: (e) => stateOf(terminal, e) },
    {
      title: 'NODE',
      cell: (e) =>
        e.spec.cluster ??
        unique(e.nodes.map(({ name, unreachable }) => (unreachable ? `${name} (unreachable)` : name))),
    },
    {
      title: 'RUNTIME',
      // A summary does not tell whether a remote task is isolated.
      cell: (e) =>
        unique(
          e.runtimes.map((runtime) =>
            runtimeOf({ runtime, isolation: runtime === 'remote' ? null : isolationOf(runtime) }),
          ),
        ),
    },
    { title: 'OWNER', cell: (e) => plain(e.owner) },
    { title: 'AGE', cell: (e) => ago(e.created_at) },
  ]
  if (experiments.some(progressOf)) columns.push({ title: 'PROGRESS', cell: progressOf })
  if (experiments.some(failureOf)) columns.push({ title: 'REASON', cell: failureOf })
  return table(columns, experiments)
}

export const progressOf = ({ transfer }: Pick<Task, 'transfer'>): string =>
  transfer ? transferText(transfer) : ''

const longestReason = 80

function failureOf({ state, reason }: ExperimentSummary): string {
  const text = state === 'Failed' && reason ? plain(logQuote(reason.text) ?? reason.message) : ''
  return text.length > longestReason ? `${text.slice(0, longestReason - 1)}…` : text
}
