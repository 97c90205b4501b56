import {
  type Actor,
  actorName,
  invalidField,
  permits,
  ProblemError,
  type Reason,
  type Shell,
  type ShellInput,
  type ShellOutput,
  type ShellRequest,
} from '../../../contract/index.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import { currentOrigin, withOrigin } from '../../cluster-interface/origin.ts'
import type { State, TaskRow } from '../../state/state.ts'
import { experimentFor, taskOf } from '../../api/access/authorize.ts'
import { asOfNow } from '../../api/access/actors.ts'
import type { AuditService } from '../../api/cluster/audit.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { KeepAlives } from './keep-alive.ts'
import { serveShells, type Shells, shellsOf } from './peer.ts'
import type { ShellOrder } from './session.ts'
import { ShellSessions } from './sessions.ts'
import { workloadTarget } from '../../state/workloads/access.ts'
import { isSuspended, suspensionText } from '../../state/tasks/suspended.ts'
import { resumeSession } from '../notebook/wake.ts'

/** Identifies a shell by its task and a client-chosen ID. */
export interface ShellRef {
  readonly experiment: string
  readonly task: string
  readonly shell: string
}

type Wanted = Pick<ShellOrder, 'actor' | 'experiment' | 'task' | 'attempt'>

export function createShells(deps: ServiceDeps, audit: AuditService) {
  const { cluster, now = Date.now } = deps
  const own = new ShellSessions({
    runIn: deps.runIn,
    refusal: (order) => refusalOf(cluster.state(), order),
    onEnd: (order, seconds, why) => void auditEnd(audit, order, seconds, why),
    now,
  })
  serveShells(cluster.peers, own)
  const keepAlives = new KeepAlives(cluster, deps.hasTerminal)
  const off = cluster.onApplied(({ changed, restored }) => {
    const touched = ['tasks', 'workloads', 'users', 'teams', 'tokens'] as const
    if (restored || touched.some((table) => changed.has(table))) void own.reconcile()
  })
  const at = (node: string): Shells => (node === cluster.self.node ? own : shellsOf(cluster.peers, node))
  const find = async (actor: Actor, { experiment, task }: ShellRef) => {
    const row = await experimentFor(cluster, actor, 'experiment:exec', experiment)
    return { row, task: taskOf(cluster.state(), row, task) }
  }
  const shellsFor = async (actor: Actor, ref: ShellRef) => {
    const { task } = await find(actor, ref)
    if (task.node === null) throw notRunning(task)
    return at(task.node)
  }
  return {
    async open(actor: Actor, ref: ShellRef, request: ShellRequest): Promise<Shell> {
      const { row } = await find(actor, ref)
      if (!goodId.test(ref.shell)) throw badId()
      await resumeSession(cluster, actor, row)
      const task = taskOf(cluster.state(), row, ref.task)
      if (task.suspension) throw suspended(task)
      const node = task.node
      if (task.state !== 'Running' || task.saving || node === null) throw notRunning(task)
      if (task.runtime === 'process') throw uncontained(task)
      if (task.runtime === 'remote')
        throw new ProblemError(
          'unsupported',
          `Cannot run a command in ${task.id}, because it runs on the compute cluster ${row.spec.cluster}.`,
          { hint: 'Use the terminal of a notebook session there, or run the job with --cluster local.' },
        )
      if (request.program === 'main' && !row.spec.interactive) throw notInteractive(row.id)
      const object = { kind: 'experiment', id: row.id }
      const text = message(request.command.length ? 'audit.command' : 'audit.shell', { task: nameOf(task) })
      // Write the audit record first, so that no shell opens without one.
      await audit.note(actor, { action: 'experiment.exec', object, text })
      const { id, attempt } = task
      const origin = currentOrigin() ?? {}
      await at(node).open({ id: ref.shell, actor, origin, experiment: row.id, task: id, attempt, request })
      return { id: ref.shell, task: id, attempt, node }
    },
    async output(
      actor: Actor,
      ref: ShellRef,
      from: number,
      signal: AbortSignal,
    ): Promise<AsyncIterable<{ data: ShellOutput }>> {
      return asData(await (await shellsFor(actor, ref)).output(ref.shell, actor, from, signal))
    },
    input: async (actor: Actor, ref: ShellRef, input: ShellInput) =>
      (await shellsFor(actor, ref)).input(ref.shell, actor, input),
    close: async (actor: Actor, ref: ShellRef) => (await shellsFor(actor, ref)).close(ref.shell, actor),
    /** Records that the client of an interactive experiment is still there. */
    async keepAlive(actor: Actor, experiment: string): Promise<void> {
      const { id, spec } = await experimentFor(cluster, actor, 'experiment:exec', experiment)
      if (!spec.interactive) throw notInteractive(id)
      await keepAlives.renew(id)
    },
    /** Closes the shells on this node. */
    stop: async (): Promise<void> => {
      off()
      keepAlives.stop()
      await own.stop()
    },
  }
}

async function* asData(events: AsyncIterable<ShellOutput>) {
  for await (const data of events) yield { data }
}

const nameOf = ({ role, index }: Pick<TaskRow, 'role' | 'index'>) => `${role}-${index}`

/** The ID identifies the command among all processes in the container. */
const goodId = /^[A-Za-z0-9-]{32,64}$/
const badId = () => invalidField('/path/shell', 'expected a new random ID, such as a UUID')

const notRunning = (task: TaskRow) =>
  new ProblemError(
    'conflict',
    `Task ${nameOf(task)} is not running (${task.saving ? 'it is saving its outputs' : `state: ${task.state}`}).`,
    {
      hint: 'You can run commands only in a running task.',
    },
  )

const suspended = (task: TaskRow) =>
  new ProblemError('conflict', `Task ${nameOf(task)} is not running. ${render(suspensionText(task))}`, {
    hint: `Try again when it has resumed. For the pending reason: submarine experiment why ${task.workload}`,
  })

const notInteractive = (id: string) => new ProblemError('conflict', `Experiment ${id} is not interactive.`)

const uncontained = (task: TaskRow) =>
  new ProblemError(
    'unsupported',
    `Cannot open a shell in task ${nameOf(task)}: it runs as a host process, not in a container.`,
    {
      hint: 'Run the task on a node with a Docker Engine, or log in to the node with SSH.',
    },
  )

/** Returns why a shell may not be opened or stay open, or undefined if it may. */
function refusalOf(state: State, { actor, experiment, task, attempt }: Wanted): Reason | undefined {
  const row = state.workloads.get(experiment)
  const now = state.tasks.get(task)
  if (!row || now?.attempt !== attempt || now.state !== 'Running')
    return { code: 'task_ended', message: 'The task has ended.' }
  if (isSuspended(now)) return { code: 'task_ended', message: 'The task was suspended.' }
  if (permits(asOfNow(state, actor), 'experiment:exec', workloadTarget(state, row))) return undefined
  return { code: 'forbidden', message: 'You no longer have permission to run commands in this experiment.' }
}

/** Writes a shell's end and duration to the audit log. */
async function auditEnd(audit: AuditService, order: ShellOrder, seconds: number, why: Reason | null) {
  const { actor, origin, experiment, task } = order
  const short = task.startsWith(`${experiment}-`) ? task.slice(experiment.length + 1) : task
  const text = message('audit.shell_ended', {
    actor: actorName(actor),
    task: short,
    seconds,
    code: why?.code,
  })
  const object = { kind: 'experiment', id: experiment }
  // The shell has ended, so there is nothing left to refuse.
  await withOrigin(origin, () => audit.note(actor, { action: 'experiment.exec_end', object, text })).catch(
    () => undefined,
  )
}

export type ShellService = ReturnType<typeof createShells>
