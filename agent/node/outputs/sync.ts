import { setTimeout as delay } from 'node:timers/promises'
import { defaultSyncSeconds } from '../../../contract/workload/inputs.ts'
import { SyncHistory } from '../../store/trees/live/history.ts'
import { followUpMs, syncTiming } from '../../store/trees/live/timing.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { appendNotes } from '../attempt/notes.ts'
import { type SavedOutputs, syncOutputs } from './outputs.ts'
import { taskPath } from '../attempt/output-rules.ts'

/** Syncs that users ask for by listing the files take at most a fifth of the time. */
const restAfter = (tookMs: number) => Math.max(1000, 4 * tookMs)

/** Syncs a running attempt's outputs to a second node, at its interval and on request, until `signal` aborts. */
export async function keepSynced(
  attempt: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<void> {
  const intervalMs = (attempt.workload.spec.sync_interval_seconds ?? defaultSyncSeconds) * 1000
  const syncer = new Syncer(attempt, context, intervalMs, signal)
  const request = () => syncer.request()
  context.syncRequests?.set(attempt.task.id, request)
  try {
    for (let due = performance.now() + intervalMs; ;) {
      await delay(Math.max(intervalMs / 10, due - performance.now()), undefined, { signal })
      due = performance.now() + intervalMs
      const first = await syncer.syncOnSchedule()
      if (!first?.unstable || intervalMs <= 2 * followUpMs) continue
      await delay(followUpMs, undefined, { signal })
      await syncer.syncOnSchedule()
    }
  } finally {
    if (context.syncRequests?.get(attempt.task.id) === request) context.syncRequests.delete(attempt.task.id)
    await syncer.running
  }
}

class Syncer {
  running: Promise<SavedOutputs | undefined> | undefined
  readonly #attempt: Attempt
  readonly #context: RunnerContext
  readonly #intervalMs: number
  readonly #signal: AbortSignal
  readonly #noted = new Set<string>()
  readonly #history = new SyncHistory()
  #restUntil = 0
  /** The time since which every scheduled sync has found a file changing, by path. */
  #changingSince = new Map<string, number>()

  constructor(attempt: Attempt, context: RunnerContext, intervalMs: number, signal: AbortSignal) {
    this.#attempt = attempt
    this.#context = context
    this.#intervalMs = intervalMs
    this.#signal = signal
  }

  async request(): Promise<void> {
    await (performance.now() < this.#restUntil ? this.running : this.sync(false))
  }

  /** Syncs, and names in the task's log the files that several syncs in a row could not take. */
  async syncOnSchedule(): Promise<SavedOutputs | undefined> {
    await this.running
    const mayLease = this.#history.mayLease()
    const saved = await this.sync(true)
    const changing = saved?.changing ?? []
    const now = performance.now()
    const since = (path: string) => this.#changingSince.get(path) ?? now
    const busy = changing.filter((path) => now - since(path) >= Math.min(followUpMs, 5 * this.#intervalMs))
    this.#changingSince = new Map(changing.map((path) => [path, since(path)]))
    // A later sync can still take the files that this one has skipped to spare the task.
    if (!mayLease) return saved
    await this.note(
      busy.map((path) => `${taskPath(path)} changes constantly, so it may be saved only when the task ends`),
    )
    return saved
  }

  /** Starts a sync, or joins the one in progress. Resolves to undefined if it failed. */
  sync(mayWatch: boolean): Promise<SavedOutputs | undefined> {
    const began = performance.now()
    return (this.running ??= this.#sync(mayWatch)
      .catch(async (error: unknown) => {
        if (this.#signal.aborted) return undefined
        this.#context.log.warn({ err: error }, 'failed to sync the outputs')
        await this.note([`Failed to sync the outputs, and will try again: ${(error as Error).message}`])
        return undefined
      })
      .finally(() => {
        this.running = undefined
        this.#restUntil = performance.now() + restAfter(performance.now() - began)
      }))
  }

  /** Logs each sentence once, and only so many. */
  async note(notes: readonly string[]): Promise<void> {
    const fresh = notes.filter(
      (note) => this.#noted.size < 50 && !this.#noted.has(note) && this.#noted.add(note),
    )
    await appendNotes(this.#context, this.#attempt.task.id, this.#attempt.task.attempt, fresh)
  }

  async #sync(mayWatch: boolean): Promise<SavedOutputs | undefined> {
    const { cluster, reports, node } = this.#context
    const { id: task, attempt } = this.#attempt.task
    if (reports.current(task, attempt)?.state !== 'Running') return undefined
    const options = {
      ...syncTiming(this.#intervalMs),
      history: this.#history,
      mayWatch,
      signal: this.#signal,
    }
    using lease = this.#context.blobs.lease()
    const saved = await syncOutputs(this.#attempt, { ...this.#context, lease }, options)
    const { tree } = saved
    const known = reports.current(task, attempt)?.artifacts
    await this.note(saved.notes)
    if (
      known?.sha256 === tree.sha256
        ? known.holders.length >= tree.holders.length
        : !known && !this.#attempt.record.restored && isEmpty(tree)
    )
      return saved
    const command = {
      type: 'task.synced',
      task,
      attempt,
      node,
      outputs: tree,
      replaces: known?.sha256 ?? null,
    } as const
    await cluster.propose(command, { kind: 'node', node })
    return saved
  }
}

/** An empty manifest takes no space. */
const isEmpty = ({ stored }: SavedOutputs['tree']) => stored === 0
