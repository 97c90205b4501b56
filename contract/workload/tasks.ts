import type { RuntimeName } from '../cluster/nodes.ts'
import type { Experiment, ExperimentSummary, Task } from '../api/objects.ts'
import { commandText } from './command-text.ts'
import { holdsResources, isFinal, type RunState } from './states.ts'
import type { Transfer } from './transfer.ts'

/** Returns a task's name within its experiment, such as `worker-0`. */
export const taskName = (task: Pick<Task, 'role' | 'index'>): string => `${task.role}-${task.index}`

export type EarlierAttempt = NonNullable<Task['past']>[number] & { readonly task: Task }

/** The maximum number of earlier attempts to show for an experiment. An array may have thousands. */
export const mostEarlier = 20

/** Returns the earlier attempts of all these tasks, oldest first. */
export const earlierAttempts = (tasks: readonly Task[]): EarlierAttempt[] =>
  tasks
    .flatMap((task) => (task.past ?? []).map((past) => ({ ...past, task })))
    .toSorted((a, b) => Date.parse(a.finished_at) - Date.parse(b.finished_at))

/** The id of the experiment that a task id belongs to. A task's id is `EXPERIMENT-ROLE-INDEX`. */
export const experimentOfTask = (task: string): string => task.replace(/-[^-]+-\d+$/, '')

/** The fields of an experiment that summarise its tasks. */
export function summarizeTasks(tasks: readonly Task[]) {
  const task_counts: ExperimentSummary['task_counts'] = {}
  const nodes = new Map<string, ExperimentSummary['nodes'][number]>()
  for (const { state, cluster, node: id, node_name, node_unreachable_since } of tasks) {
    task_counts[state] = (task_counts[state] ?? 0) + 1
    if (id && !cluster && !nodes.get(id)?.unreachable)
      nodes.set(id, { id, name: node_name ?? id, unreachable: node_unreachable_since !== null })
  }
  const pending = tasks.filter(({ state }) => state === 'Accepted' || state === 'Queued')
  const idle = tasks.filter(({ state, gpus, idle_since }) => state === 'Running' && gpus.length && idle_since)
  const [since] = idle.flatMap(({ idle_since }) => idle_since ?? []).toSorted()
  const unfinished = tasks.filter(({ state }) => !isFinal(state))
  const placed = tasks.filter(({ state }) => holdsResources(state))
  const transfer = slowestOf(tasks.flatMap((task) => task.transfer ?? []))
  return {
    task_counts,
    ...(unfinished.length > 0 && unfinished.every(({ saving }) => saving) && { saving: true }),
    ...(placed.length > 0 && placed.every(({ suspended }) => suspended) && { suspended: true }),
    ...(transfer && { transfer }),
    pending: {
      cpu: total(pending, 'cpu'),
      memory: total(pending, 'memory'),
      gpu: total(pending, 'gpu'),
      disk: total(pending, 'disk'),
    },
    idle: since ? { since, gpus: idle.reduce((sum, { gpus }) => sum + gpus.length, 0) } : null,
    ...(tasks.some(({ oom_killed }) => oom_killed) ? { oom_killed: true } : {}),
    gpus: total(tasks, 'gpu'),
    nodes: [...nodes.values()],
    runtimes: [...new Set(tasks.flatMap(({ runtime }) => runtime ?? []))],
    results: tasks.find(({ results }) => results)?.results ?? {},
  }
}

/** Returns the state of an experiment or a task as users see it. */
export const shownState = (
  of: Pick<Task, 'state' | 'saving' | 'suspended'>,
): RunState | 'Saving' | 'Suspended' => (of.saving ? 'Saving' : of.suspended ? 'Suspended' : of.state)

/** Returns the transfer with the most time left. */
export const slowestOf = (transfers: readonly Transfer[]): Transfer | undefined =>
  transfers.toSorted((a, b) => (b.seconds_left ?? 0) - (a.seconds_left ?? 0))[0]

/** Returns the oldest of the last safe copies of running tasks: null if none has one, and undefined if none is running. */
export function lastSafeCopy(tasks: readonly Task[]): string | null | undefined {
  const times = tasks.map((task) => task.safe_copy_at).filter((time) => time !== undefined)
  return times.length ? (times.filter((time) => time !== null).toSorted()[0] ?? null) : undefined
}

/** Whether a retry runs a task again. A rank that has succeeded does, because ranks can only run together. */
export const runsAgain = ({ state, rank }: Pick<Task, 'state' | 'rank'>): boolean =>
  isFinal(state) && (state !== 'Succeeded' || rank !== undefined)

/** Counts the tasks that a retry runs, and the files that they start with. `savedAt` is the time of the oldest save. */
export function retrySummary(all: readonly Task[]) {
  const tasks = all.filter(runsAgain)
  const saved = tasks.flatMap(({ artifacts }) => (artifacts?.files ? artifacts : []))
  return {
    tasks: tasks.length,
    files: saved.reduce((sum, { files }) => sum + files, 0),
    bytes: saved.reduce((sum, { bytes }) => sum + bytes, 0),
    savedAt: saved.flatMap(({ saved_at }) => saved_at ?? []).toSorted()[0],
  }
}

const total = (tasks: readonly Task[], kind: keyof Task['resources']) =>
  tasks.reduce((sum, { resources }) => sum + resources[kind], 0)

/** Drops the parts of an experiment that can be large. */
export function summaryOf({
  spec,
  tasks: _,
  description: __,
  plan: ___,
  ...summary
}: Experiment): ExperimentSummary {
  const { type, tags, team, cluster, queue, priority } = spec
  const { entrypoint = [], command = [] } = Object.values(spec.roles)[0] ?? {}
  const text = commandText([...entrypoint, ...command])
  return {
    ...summary,
    command: text.length > 200 ? `${text.slice(0, 200).toWellFormed()}…` : text,
    spec: {
      type,
      tags,
      ...(team && { team }),
      ...(cluster && { cluster }),
      ...(queue && { queue }),
      ...(priority && { priority }),
    },
  }
}

/** Returns the isolation that a runtime gives its tasks. */
export const isolationOf = (runtime: RuntimeName): 'container' | 'none' =>
  runtime === 'docker' ? 'container' : 'none'
