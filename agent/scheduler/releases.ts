import type { TaskRow } from '../state/state.ts'
import type { Workload } from '../state/workloads/queries.ts'
import { unlimitedMs } from '../state/scheduling/reserved.ts'
import { endOf } from './gang.ts'
import { isSuspended, limitCountsFrom } from '../state/tasks/suspended.ts'

/** The latest time at which a running task releases its resources. */
export interface Release {
  readonly task: TaskRow
  readonly workload: Workload
  /** ms; Infinity when it has no time limit. */
  readonly end: number
}

/** An overdue task is expected to end within this time. */
const overdueMs = 60_000

/** All running tasks, ordered by their latest end. */
export class Releases {
  readonly #sorted: Release[] = []
  /** The tasks that are placed but have not started. Their time limit counts from now. */
  readonly #starting = new Map<string, Release>()
  readonly #byTask = new Map<string, Release>()

  set(task: TaskRow, workload: Workload): void {
    this.delete(task.id)
    const release = { task, workload, end: naturalEnd(task, workload) }
    this.#byTask.set(task.id, release)
    if (Number.isNaN(release.end)) this.#starting.set(task.id, release)
    else this.#sorted.splice(this.#placeOf(release), 0, release)
  }

  delete(task: string): void {
    const release = this.#byTask.get(task)
    if (!release) return
    this.#byTask.delete(task)
    if (!this.#starting.delete(task)) this.#sorted.splice(this.#placeOf(release), 1)
  }

  /** Returns the tasks that are past their latest end. */
  overdue(now: number): Release[] {
    const first = this.#sorted.findIndex(({ end }) => end >= now)
    return this.#sorted.slice(0, first < 0 ? undefined : first)
  }

  /** Yields the tasks by end time. Those without a time limit come last, with `certain` set to false. */
  *from(now: number): Generator<{ task: TaskRow; at: number; certain: boolean }> {
    const overdue = this.overdue(now)
    const fromNow = [
      ...overdue.map(({ task }) => ({ task, end: now + overdueMs })),
      ...[...this.#starting.values()].map(({ task, workload }) => ({ task, end: endOf(workload, now) })),
    ].sort((a, b) => a.end - b.end || (a.task.id < b.task.id ? -1 : 1))
    let next = 0
    for (let at = overdue.length, release; (release = this.#sorted[at]); at++) {
      for (let early = fromNow[next]; early && early.end < release.end; early = fromNow[++next])
        yield timed(early, now)
      yield timed(release, now)
    }
    for (const left of fromNow.slice(next)) yield timed(left, now)
  }

  #placeOf(release: Release): number {
    let low = 0
    let high = this.#sorted.length
    while (low < high) {
      const middle = (low + high) >> 1
      const other = this.#sorted[middle]
      const isBefore =
        other && (other.end < release.end || (other.end === release.end && other.task.id < release.task.id))
      if (isBefore) low = middle + 1
      else high = middle
    }
    return low
  }
}

function timed({ task, end }: { task: TaskRow; end: number }, now: number) {
  const certain = end !== Infinity
  return { task, at: certain ? end : now + unlimitedMs, certain }
}

/** Returns the latest end of a placed task in ms, or NaN if it has not started. */
export function naturalEnd(task: TaskRow, workload: Workload): number {
  if (task.saving) return Date.parse(task.saving.since)
  // It is ended as soon as other work needs its memory.
  if (task.suspension && isSuspended(task)) return Date.parse(task.suspension.since)
  if (task.evict)
    return Date.parse(task.evict.at) + (workload.drain_seconds + task.evict.grace_seconds + 10) * 1000
  return task.started_at === null ? NaN : endOf(workload, limitCountsFrom(task))
}
