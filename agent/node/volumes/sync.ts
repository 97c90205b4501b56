import type { Logger } from 'pino'
import { failedWith } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { defaultSyncSeconds } from '../../../contract/workload/inputs.ts'
import type { Command } from '../../state/commands.ts'
import { usersOf } from '../../state/volumes/volume-use.ts'
import type { VolumeConflict } from '../../state/state.ts'
import { allVolumes, isDirty, volumeKey, type VolumeRow } from '../../state/volumes/queries.ts'
import { unlessAborted } from '../../store/peer-io.ts'
import { SyncHistory } from '../../store/trees/live/history.ts'
import { isCheckpointDirectory } from '../../store/trees/live/names.ts'
import { followUpMs, syncTiming } from '../../store/trees/live/timing.ts'
import { du } from '../host/disk/usage.ts'
import type { PathResolver } from '../host/mounts/resolver.ts'
import type { AttemptRecords } from '../attempt/records.ts'
import { recoverVolume, type RecoveryContext } from './crash-recovery.ts'
import { copyName } from './directories.ts'
import { allowedBytes, haveSameFiles, type SaveRequest, saveVolume } from './save.ts'
import { progressFor, type SyncWait, untilStable } from './sync-waits.ts'
import { VolumeTrash } from './trash.ts'

export interface SyncContext extends RecoveryContext {
  readonly records: Pick<AttemptRecords, 'all'>
  readonly paths: Pick<PathResolver, 'resolve'>
  readonly log: Pick<Logger, 'warn'>
}

interface Job {
  /** It assumes that nothing changes the files, so it must end before a task may write. */
  readonly isExclusive: boolean
  /** A task waits for it. */
  readonly isAwaited: boolean
  readonly stop: AbortController
  readonly done: Promise<void>
}

interface Schedule {
  /** When the last sync began, or the first writer was seen, in ms of `performance.now()`. */
  syncedAt: number
  /** The next sync is an early second try for files that were changing. */
  isFollowUp?: boolean
  /** A sync was cancelled for the final one, and none has finished since. */
  wasCancelled?: boolean
  readonly history: SyncHistory
}

const mostJobs = 4
const shortestRetryMs = 2000

const causeOf = (error: unknown) => message('verbatim', { text: (error as Error).message.slice(0, 300) })

/** Returns whether an attempt on this node may still have a directory mounted. The state forgets lost attempts earlier. */
export async function isMounted(
  records: SyncContext['records'],
  directory: string,
  writable = false,
): Promise<boolean> {
  const live = (await records.all()).filter(({ phase }) => phase !== 'ended' && phase !== 'collected')
  return live.some(({ volumes }) =>
    volumes?.some((one) => one.source === directory && !(writable && one.readOnly)),
  )
}

/** Syncs this node's volumes to a second node, saves conflict copies, and deletes the copies that are no longer needed. */
export class VolumeSync {
  readonly #context: SyncContext
  readonly #trash: VolumeTrash
  /** By the name of the copy, as are the other maps. */
  readonly #jobs = new Map<string, Job>()
  readonly #schedules = new Map<string, Schedule>()
  /** When a job may run again. A change of `cause` ends the wait. */
  readonly #resting = new Map<string, { until: number; cause: string }>()
  readonly #waits = new Map<string, Set<SyncWait>>()
  readonly #recoveries = new Map<string, Promise<boolean>>()
  #timer: NodeJS.Timeout | undefined
  readonly #stop = new AbortController()

  constructor(context: SyncContext) {
    this.#context = context
    this.#trash = new VolumeTrash(context)
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    clearTimeout(this.#timer)
    for (const { stop } of this.#jobs.values()) stop.abort()
    await Promise.all([...this.#jobs.values()].map(({ done }) => done))
  }

  /** Resolves when the files of a copy may be changed. */
  async interrupt(copy: string): Promise<void> {
    const job = this.#jobs.get(copy)
    if (!job?.isExclusive) return
    job.stop.abort()
    await job.done
  }

  /**
   * Resolves after a sync of the copy that begins from now on, with the reason if that is incomplete. It does not wait for
   * other writers to end. Rejects if `signal` aborts.
   */
  async syncAfter(copy: string, task: Omit<SyncWait, 'end'>, signal: AbortSignal): Promise<Message | null> {
    const { promise, resolve: end } = Promise.withResolvers<Message | null>()
    const wait = { ...task, end }
    const waits = this.#waits.get(copy) ?? new Set()
    this.#waits.set(copy, waits.add(wait))
    this.#resting.delete(copy)
    try {
      this.reconcile()
      const warning = await unlessAborted(promise, signal)
      signal.throwIfAborted()
      return warning ?? null
    } finally {
      waits.delete(wait)
      if (!this.#waits.get(copy)?.size) this.#waits.delete(copy)
    }
  }

  #endWaits(copy: string, waits: Iterable<SyncWait>, warning: Message | null): void {
    for (const wait of waits) if (this.#waits.get(copy)?.delete(wait)) wait.end(warning)
  }

  /** Must precede every use of a copy. Calls take turns. Returns whether a crash of the host has changed the volume's tree. */
  recover(row: VolumeRow, signal: AbortSignal): Promise<boolean> {
    const copy = copyName(row)
    const turn = Promise.allSettled([this.#recoveries.get(copy)]).then(() =>
      recoverVolume(this.#context, row, signal),
    )
    this.#recoveries.set(copy, turn)
    return turn.finally(() => this.#recoveries.get(copy) === turn && this.#recoveries.delete(copy))
  }

  /** Starts the work that is due. Never throws. */
  reconcile(): void {
    if (this.#stop.signal.aborted) return
    const { cluster, node } = this.#context
    const dirty = new Set<string>()
    const wanted = new Set<string>()
    let next = Infinity
    for (const row of allVolumes(cluster.state())) {
      if (row.status.node === node && isDirty(row.status)) {
        dirty.add(copyName(row))
        wanted.add(copyName(row))
        next = Math.min(next, this.#syncIfDue(row))
      }
      for (const conflict of row.status.conflicts.filter((one) => one.node === node && !one.tree)) {
        const copy = copyName(row, conflict.generation)
        wanted.add(copy)
        next = Math.min(
          next,
          this.#run(copy, '', { isExclusive: false, isAwaited: false }, (signal) =>
            this.#saveConflict(row, conflict, signal),
          ),
        )
      }
    }
    for (const [copy, waits] of this.#waits) if (!dirty.has(copy)) this.#endWaits(copy, waits, null)
    for (const map of [this.#schedules, this.#resting])
      for (const copy of map.keys()) if (!wanted.has(copy)) map.delete(copy)
    for (const [copy, { stop }] of this.#jobs) if (!wanted.has(copy)) stop.abort()
    clearTimeout(this.#timer)
    if (next < Infinity) this.#timer = setTimeout(() => this.reconcile(), next - performance.now()).unref()
  }

  /** Returns when to look at the volume again. */
  #syncIfDue(row: VolumeRow): number {
    const copy = copyName(row)
    const waits = [...(this.#waits.get(copy) ?? [])]
    const writers = usersOf(this.#context.cluster.state(), row).filter(
      ({ task, read_only }) => !read_only && !task.saving && !waits.some((wait) => wait.task === task.id),
    )
    const cause = `${row.status.writers} ${writers.length > 0} ${row.spec.size}`
    const seconds = writers.map(({ workload }) => workload.spec.sync_interval_seconds ?? defaultSyncSeconds)
    const intervalMs = seconds.length ? 1000 * Math.min(...seconds) : 0
    const schedule = this.#schedules.get(copy) ?? { syncedAt: performance.now(), history: new SyncHistory() }
    this.#schedules.set(copy, schedule)
    const running = this.#jobs.get(copy)
    const kind = { isExclusive: !writers.length, isAwaited: waits.length > 0 }
    // A background sync may be throttled, and may wait for other tasks' files.
    if (kind.isAwaited && running?.isExclusive === false && !running.isAwaited) running.stop.abort()
    // The final sync does not wait. With one short task after another, cancelling every sync would let none finish.
    else if (kind.isExclusive && running?.isExclusive === false && !schedule.wasCancelled) {
      schedule.wasCancelled = true
      running.stop.abort()
    }
    const due = schedule.syncedAt + Math.min(intervalMs, schedule.isFollowUp ? followUpMs : Infinity)
    if (performance.now() < due && !kind.isAwaited) return due
    return this.#run(copy, cause, kind, async (signal) => {
      const began = performance.now()
      const { history } = schedule
      const timing = { ...syncTiming(intervalMs), history, mayWatch: true }
      // Other writers must not delay the sync, or keep a whole directory out of it, except for a checkpoint.
      const live = kind.isAwaited ? { ...timing, mayWatch: false, fillMs: 1 } : timing
      const restMs = await this.#sync(row, kind.isExclusive ? undefined : live, waits, signal).catch(
        (error: unknown) => {
          const isLeaderless = failedWith(error, 'no_leader', 'outcome_unknown', 'busy', 'stale_attempt')
          if (!signal.aborted && !isLeaderless) this.#endWaits(copy, waits, causeOf(error))
          throw error
        },
      )
      schedule.syncedAt = began
      schedule.isFollowUp = history.isBehind && !schedule.isFollowUp
      schedule.wasCancelled = false
      return restMs
    })
  }

  /** Starts a job unless it must wait, and returns when to try again. The job returns how long to rest, in ms. */
  #run(
    copy: string,
    cause: string,
    kind: Pick<Job, 'isExclusive' | 'isAwaited'>,
    work: (signal: AbortSignal) => Promise<number>,
  ): number {
    const resting = this.#resting.get(copy)
    const began = performance.now()
    if (resting?.cause === cause && began < resting.until) return resting.until
    if (this.#jobs.has(copy) || (this.#jobs.size >= mostJobs && !kind.isAwaited)) return Infinity
    const stop = new AbortController()
    const done = work(stop.signal)
      .catch((err: unknown) => {
        if (!stop.signal.aborted) this.#context.log.warn({ err, copy }, 'failed to sync a volume; retrying')
        if (stop.signal.aborted) return this.#waits.has(copy) ? 0 : shortestRetryMs
        return Math.max(shortestRetryMs, performance.now() - began)
      })
      .then((restMs) => {
        this.#resting.set(copy, { until: performance.now() + restMs, cause })
        this.#jobs.delete(copy)
        this.reconcile()
      })
    this.#jobs.set(copy, { ...kind, stop, done })
    return Infinity
  }

  /** `live` is undefined for the sync after the last writer. Returns how long to rest, in ms. */
  async #sync(
    row: VolumeRow,
    live: SaveRequest['live'],
    waits: readonly SyncWait[],
    signal: AbortSignal,
  ): Promise<number> {
    const { cluster, directories, records } = this.#context
    const { generation, syncs, writers, tree: previous } = row.status
    const directory = directories.data(copyName(row))
    if (!live && (await isMounted(records, directory, true))) return shortestRetryMs
    if (await this.recover(row, signal)) return 0
    const report = { id: row.id, key: volumeKey(row), generation, syncs, writers: live ? null : writers }
    if (!(await directories.exists(copyName(row)))) {
      this.#endWaits(copyName(row), waits, message('volume.sync_lost'))
      if (!live) await this.#propose({ type: 'volume.sync', ...report, tree: null, bytes: 0, warning: null })
      return shortestRetryMs
    }
    if (!live) await directories.endWriting(copyName(row), signal)
    // An old writer may have left no record.
    else if (await isMounted(records, directory, true)) await directories.beginWriting(copyName(row))
    if (live && waits.length) await untilStable(directory, waits, live.stableMs, signal)
    // A volume that is somewhat over its size is still protected.
    const budget = 2 * allowedBytes(cluster.state(), row)
    using lease = this.#context.blobs.lease()
    const { changing, ...saved } = await saveVolume(lease, this.#context, {
      row,
      directory,
      previous,
      live,
      budget,
      progress: waits.length ? progressFor(waits) : undefined,
      signal,
    }).catch((error: unknown) => {
      signal.throwIfAborted()
      return { tree: null, warning: causeOf(error), changing: [] }
    })
    const bytes = 1024 * (await du('-k', [directory], signal))
    await this.#propose({ type: 'volume.sync', ...report, ...saved, bytes })
    // A file that is still changing has another task's content by now. A directory may also hold this task's files.
    const path = changing.find(isCheckpointDirectory)
    this.#endWaits(
      copyName(row),
      waits,
      saved.warning ?? (path ? message('volume.sync_withheld', { path }) : null),
    )
    if (this.#waits.get(copyName(row))?.size) return 0
    if (!saved.warning) return live?.stableMs ?? 0
    return saved.tree && !live ? 1000 * defaultSyncSeconds : 30_000
  }

  async #saveConflict(
    row: VolumeRow,
    { generation, base }: VolumeConflict,
    signal: AbortSignal,
  ): Promise<number> {
    const { directories, records, blobs } = this.#context
    const copy = copyName(row, generation)
    const directory = directories.data(copy)
    if (await isMounted(records, directory, true)) return shortestRetryMs
    // The quota must not keep the only copy of these files from being saved.
    const request = { row, directory, previous: base, budget: 2 * row.spec.size, signal }
    using lease = blobs.lease()
    const saved = (await directories.exists(copy)) && (await saveVolume(lease, this.#context, request))
    const isNewer = saved && (saved.warning || !(await haveSameFiles(blobs, saved.tree, base)))
    const report = { id: row.id, key: volumeKey(row), generation }
    await this.#propose({
      type: 'volume.conflict',
      ...report,
      tree: isNewer ? saved.tree : null,
      warning: isNewer ? saved.warning : null,
    })
    return shortestRetryMs
  }

  /** Deletes the copies of volumes that have moved or were deleted, and starts to delete those on shared storage. */
  async sweep(): Promise<void> {
    const { cluster, directories, records } = this.#context
    const copies = await directories.all()
    if (!this.#unneeded(copies).length && !this.#trash.due().length) return
    // A replica that lags, or is being rebuilt, lacks rows.
    await cluster.barrier()
    for (const copy of this.#unneeded(copies))
      if (!this.#jobs.has(copy) && !(await isMounted(records, directories.data(copy))))
        await directories.remove(copy)
    void this.#trash.empty(this.#stop.signal)
  }

  #unneeded(copies: readonly string[]): string[] {
    const { cluster, node } = this.#context
    const needed = new Set<string>()
    for (const row of copies.length ? allVolumes(cluster.state()) : []) {
      if (row.status.node === node) needed.add(copyName(row))
      for (const { generation, tree, warning } of row.status.conflicts)
        if (!tree || warning) needed.add(copyName(row, generation))
    }
    return copies.filter((copy) => !needed.has(copy))
  }

  async #propose(command: Command): Promise<void> {
    await this.#context.cluster.propose(command, { kind: 'node', node: this.#context.node })
  }
}
