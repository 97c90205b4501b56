import { idlePercent } from '../../../contract/cluster/gpu-use.ts'
import type { NodeLiveness } from '../../cluster-interface/cluster.ts'
import type { CommandOf } from '../../state/commands.ts'
import { allocationsOf } from '../../state/scheduling/allocations.ts'
import { decidersOf, idleStopOf } from '../../state/tasks/idle.ts'
import type { State, TaskRow } from '../../state/state.ts'
import { gangsOf, workloadOf } from '../../state/workloads/queries.ts'

type Idle = CommandOf<'task.idle'>

/** A task is idle up to this CPU usage. */
const idleCores = 0.01
/** Users are notified after this idle time. */
export const idleNoticeSeconds = 600

/**
 * Tracks how long running tasks, or their GPUs, have been idle. A new leader counts from zero. A report is repeated until it
 * appears in the state.
 */
export class IdleWatch {
  /** `at` is the start of the idle period, shifted by gaps in the measurements. `seen` is the last check. */
  readonly #since = new Map<string, { at: number; seen: number }>()

  /** `now` is monotonic time in ms. */
  look(state: State, liveness: ReadonlyMap<string, NodeLiveness>, now: number): Idle[] {
    const held = [...allocationsOf(state).byNode.values()]
      .flatMap((on) => [...on.values()])
      .filter(({ suspension }) => !suspension)
    // Replicas and sessions are meant to wait, and have their own rules for stopping, apart from the admin's limit.
    const isWatched = (task: TaskRow) => {
      const { kind } = state.workloads.get(task.workload) ?? {}
      return kind === 'session' ? idleStopOf(state, task) !== undefined : kind !== 'replica'
    }
    const running = held.filter((task) => task.state === 'Running' && !task.saving && isWatched(task))
    const keys = new Set(running.map(keyOf))
    for (const key of this.#since.keys()) if (!keys.has(key)) this.#since.delete(key)
    const busy = running.filter((task) => this.#measure(task, liveness.get(task.node ?? ''), now) === false)
    return [
      // An admin may have removed the limit of a session that was reported as idle.
      ...held.flatMap((task) =>
        task.idle_since && task.state === 'Running' && !task.saving && !isWatched(task)
          ? [idleEntry(task, 0)]
          : [],
      ),
      ...busy.flatMap((task) => (task.idle_since ? [idleEntry(task, 0)] : [])),
      ...running.flatMap((task) =>
        this.#isDue(state, task, now) ? [idleEntry(task, this.#seconds(task, now))] : [],
      ),
    ]
  }

  #measure(task: TaskRow, node: NodeLiveness | undefined, now: number): boolean | undefined {
    const key = keyOf(task)
    const idle = isIdle(task, node)
    const known = this.#since.get(key)
    if (idle === false) this.#since.delete(key)
    else if (known) {
      // Time without measurements does not count as idle time.
      if (idle === undefined) known.at += now - known.seen
      known.seen = now
    } else if (idle) this.#since.set(key, { at: now, seen: now })
    return idle
  }

  #seconds(task: TaskRow, now: number): number {
    const { at } = this.#since.get(keyOf(task)) ?? { at: now }
    return Math.floor((now - at) / 1000)
  }

  /** Whether to report the task as idle, to notify users or to stop its gang. One task reports the stop for all. */
  #isDue(state: State, task: TaskRow, now: number): boolean {
    const seconds = this.#seconds(task, now)
    const stop = idleStopOf(state, task) ?? Infinity
    const isSession = state.workloads.get(task.workload)?.kind === 'session'
    // Pauses are normal in a session, so it is warned only shortly before the stop.
    const notice = isSession
      ? Math.max(stop / 2, stop - 2 * idleNoticeSeconds)
      : Math.min(idleNoticeSeconds, stop)
    if (!task.idle_since && seconds >= notice) return true
    if (seconds < stop || task.evict) return false
    const deciders = decidersOf(gangOf(state, task))
    return deciders[0]?.id === task.id && deciders.every((one) => this.#seconds(one, now) >= stop)
  }
}

const keyOf = ({ id, attempt }: TaskRow) => `${id} ${attempt}`

const idleEntry = ({ id: task, attempt }: TaskRow, idle_seconds: number): Idle => ({
  type: 'task.idle',
  task,
  attempt,
  idle_seconds,
})

function gangOf(state: State, task: TaskRow): TaskRow[] {
  const workload = workloadOf(state, task.workload)
  const tasks = workload?.tasks.flatMap((id) => state.tasks.get(id) ?? []) ?? []
  return (workload && gangsOf(workload, tasks).find((gang) => gang.includes(task))) ?? [task]
}

/** Returns undefined without measurements. CPU usage decides if GPU utilization is unavailable, as for MIG slices. */
function isIdle(task: TaskRow, node: NodeLiveness | undefined): boolean | undefined {
  if (!node?.usage || node.liveness !== 'ready') return undefined
  const { gpus, tasks } = node.usage
  const loads = task.gpus.map((uuid) => gpus.find((gpu) => gpu.uuid === uuid)?.utilization_percent ?? null)
  if (loads.some((percent) => percent !== null && percent > idlePercent)) return false
  if (loads.length && !loads.includes(null)) return true
  const use = tasks?.find((one) => one.task === task.id)
  return use && use.cpu <= idleCores
}
