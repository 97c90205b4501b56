import { setTimeout as delay } from 'node:timers/promises'
import type { StoredReason } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { volumeKey, volumeOf, type VolumeRow, volumeTeam } from '../../state/volumes/queries.ts'
import type { DiskGuard, Writer } from '../host/disk/guard.ts'
import { type Baseline, baselineOf, type DiskUsage } from '../host/disk/usage.ts'
import type { MountedVolume } from '../attempt/records.ts'
import { allowedBytes } from './save.ts'
import type { VolumeFiles } from './volume-files.ts'
import { payerStorageOf } from '../../state/storage/storage.ts'
import { namesTeamVolume } from '../../../contract/kinds/volume.ts'

/** A running attempt that may write to a volume. */
export interface VolumeTask {
  stop(graceSeconds: number): Promise<void>
  /** Records why it was stopped. */
  blame(reason: StoredReason): Promise<void>
  rememberBaseline(baseline: Baseline): Promise<void>
}

export interface SizeContext {
  readonly cluster: Pick<Cluster, 'state' | 'propose'>
  readonly diskGuard: Pick<DiskGuard, 'levels' | 'watch'>
  readonly node: string
  /** `disk` is the longest time between two measurements, in ms. */
  readonly timing: { readonly disk: number }
}

/** A full volume may still grow by this many bytes, so that a shell can start and write its history. */
const slackBytes = 1024 ** 2
/** Bytes per millisecond. A volume is measured before a writer of this speed could fill it. */
const fastWrite = 1024 ** 2
/** Seconds. A task goes on writing during its grace period. */
const graceSeconds = 5

/** Enforces the size of a volume while tasks write to it. The disk guard sees it as one writer, however many they are. */
export class SizeWatch implements Writer {
  readonly requested = 0
  readonly owner: string
  readonly #volume: MountedVolume
  readonly #files: VolumeFiles
  readonly #context: SizeContext
  readonly #tasks = new Set<VolumeTask>()
  readonly #over = new AbortController()
  #baseline: Baseline
  /** The smallest usage since the first task started. A volume that was full by then may only shrink. */
  #lowest: number
  #stopping: Promise<void> | undefined
  #checking: Promise<unknown> = Promise.resolve()
  #next: Promise<number> | undefined

  constructor(volume: MountedVolume, files: VolumeFiles, baseline: Baseline, context: SizeContext) {
    // The growth of a team volume is not held against its creator.
    this.owner = namesTeamVolume(volume.name) ? volume.id : (volume.id.split('/')[0] ?? '')
    this.#volume = volume
    this.#files = files
    this.#context = context
    this.#baseline = baseline
    this.#lowest = baseline.files
    if (volume.isOnTaskDisk) context.diskGuard.watch(this, this.#over.signal)
    this.#poll().catch(() => undefined)
  }

  /** Whether further tasks need a new watch. */
  get isOver(): boolean {
    return this.#over.signal.aborted || this.#stopping !== undefined
  }

  add(task: VolumeTask, signal: AbortSignal): void {
    this.#tasks.add(task)
    const release = () => this.#tasks.delete(task) && !this.#tasks.size && this.#over.abort()
    if (signal.aborted) release()
    else signal.addEventListener('abort', release, { once: true })
  }

  baseline(): Baseline {
    return this.#baseline
  }

  measure(signal: AbortSignal): Promise<DiskUsage> {
    return this.#files.measure(signal)
  }

  async evict({ grown, discard }: { grown: number; discard: boolean }): Promise<void> {
    const text = message('volume.node_full', { name: this.#volume.name, bytes: grown })
    await this.#stopAll({ code: 'disk_exceeded', text }, 0, async () => !discard || this.#hasFreeSpace(1))
  }

  /** Measures the volume, and stops its tasks if it is too large or hides files. Returns the bytes that it may still grow by. Never throws. */
  check(): Promise<number> {
    // Callers who arrive during a measurement share the next one, which sees what they wrote.
    this.#next ??= this.#checking.then(() => {
      this.#next = undefined
      return this.#check().catch(() => 0)
    })
    return (this.#checking = this.#next)
  }

  async #check(): Promise<number> {
    const at = Date.now()
    const usage = this.#stopping ? undefined : await this.measure(this.#over.signal).catch(() => undefined)
    if (!usage || this.#stopping) return this.#stopping?.then(() => 0) ?? 0
    if (usage.opaque) {
      const text = message('volume.unreadable', { name: this.#volume.name })
      await this.#stopAll({ code: 'volume_full', text }, graceSeconds, async () => true)
      return 0
    }
    const row = volumeOf(this.#context.cluster.state(), this.#volume.id)
    const allowed = row ? allowedBytes(this.#context.cluster.state(), row) : 0
    if (row) this.#report(row, usage.files)
    this.#lowest = Math.min(this.#lowest, usage.files)
    const ceiling = this.#lowest < allowed ? allowed : this.#lowest + slackBytes
    const grown = usage.files - this.#lowest
    const headroom = this.#headroom(row, usage.files)
    if (usage.files > ceiling) await this.#stopFull(row, usage.files, allowed)
    else if (headroom < 0 && grown > slackBytes) await this.evict({ grown, discard: false })
    else if (this.#hasFreeSpace(1.5)) {
      this.#baseline = baselineOf(usage, at, this.#context.diskGuard.levels())
      for (const task of this.#tasks) await task.rememberBaseline(this.#baseline)
    }
    // On shared storage, a measurement also opens new files to the team.
    return row?.status.group ? 0 : Math.max(0, Math.min(ceiling - usage.files, headroom))
  }

  /**
   * Returns the bytes that the disk has left for a team volume. Its files are never deleted to free space, so its tasks
   * stop while the node can still sync it, and start a task that cleans up.
   */
  #headroom(row: VolumeRow | undefined, used: number): number {
    if (!row?.spec.team_writable || row.status.shared_root) return Infinity
    const { free, floor } = this.#context.diskGuard.levels().files
    return (free - 1.25 * floor - Math.max(0, used - (row.status.tree?.bytes ?? 0))) / 2
  }

  async #poll(): Promise<void> {
    const { disk } = this.#context.timing
    for (let pause = disk / 32; !this.#stopping;) {
      await delay(pause, undefined, { signal: this.#over.signal })
      const began = performance.now()
      const spare = await this.check()
      // Measuring many files is slow, so it gets a twentieth of the time at most.
      pause = Math.max(disk / 32, Math.min(disk, spare / fastWrite), 20 * (performance.now() - began))
    }
  }

  #report(row: VolumeRow, bytes: number): void {
    const { cluster, node } = this.#context
    const { generation, bytes: known } = row.status
    if (Math.abs(bytes - known) <= known / 10) return
    const command = { type: 'volume.usage', id: row.id, key: volumeKey(row), generation, bytes } as const
    cluster.propose(command, { kind: 'node', node }).catch(() => undefined)
  }

  async #stopFull(row: VolumeRow | undefined, used: number, allowed: number): Promise<void> {
    const { name, isOnTaskDisk } = this.#volume
    const text =
      row && allowed < row.spec.size
        ? message(volumeTeam(row) ? 'volume.team.over_quota' : 'volume.over_quota', {
            name,
            used,
            trash: payerStorageOf(this.#context.cluster.state(), row).trash,
          })
        : message('volume.full', { name, used, size: allowed })
    // Files are normally retained. They go only if one short task after another has filled the disk.
    const most =
      this.#lowest < allowed ? Infinity : Math.max(2 * allowed + 1024 ** 3, this.#lowest + slackBytes)
    const isSmall = async () =>
      !isOnTaskDisk ||
      most === Infinity ||
      this.#hasFreeSpace(1) ||
      (await this.measure(this.#over.signal)).files <= most
    const isRepeated = namesTeamVolume(name) && this.#lowest >= allowed
    await this.#stopAll({ code: 'volume_full', text }, isRepeated ? 0 : graceSeconds, isSmall)
  }

  /** Stops the tasks, and then deletes files that changed since the baseline until `isEnough`. */
  #stopAll(reason: StoredReason, grace: number, isEnough: () => Promise<boolean>): Promise<void> {
    const tasks = [...this.#tasks]
    const stop = async () => {
      await Promise.all(tasks.map((task) => task.blame(reason).then(() => task.stop(grace))))
      // A new file in a team volume may be another member's.
      const deleted = namesTeamVolume(this.#volume.name) ? [] : await this.#trim(isEnough)
      const text = message('sentences', { all: [reason.text, ...deleted] })
      if (deleted.length) for (const task of tasks) await task.blame({ ...reason, text })
    }
    return (this.#stopping ??= stop().catch((error: unknown) => {
      // The engine is down. The next measurement tries again.
      this.#stopping = undefined
      throw error
    }))
  }

  /** Large files that were written go first. A task can fake modification times, but not change times. */
  async #trim(isEnough: () => Promise<boolean>): Promise<Message[]> {
    const since = `@${this.#baseline.at / 1000}`
    const large = ['-type', 'f', '-size', '+1024k']
    const names: string[] = []
    let count = 0
    for (const tests of [[...large, '-newermt', since], large, []]) {
      if (await isEnough()) break
      const words = ['-xdev', '-mindepth', '1', '-newerct', since, ...tests, '-delete']
      // The names of millions of small files would exceed the limit for the output, so each prints one byte.
      const first = tests.length ? '' : await this.#files.find([...words, '-printf', '%.100P\\0', '-quit'])
      const rest = await this.#files.find([...words, '-printf', tests.length ? '%.100P\\0' : '.'])
      const deleted = `${first ?? ''}${rest ?? ''}`.split('\0')
      const unnamed = deleted.pop()?.length ?? 0
      count += deleted.length + unnamed
      names.push(...deleted.slice(0, 5 - names.length).map((name) => JSON.stringify(name)))
    }
    return count ? [message('volume.trimmed', { names, more: count - names.length })] : []
  }

  #hasFreeSpace(floors: number): boolean {
    return Object.values(this.#context.diskGuard.levels()).every(({ free, floor }) => free >= floors * floor)
  }
}
