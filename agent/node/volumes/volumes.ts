import { stat } from 'node:fs/promises'
import { formatBytes, ProblemError } from '../../../contract/index.ts'
import { type VolumeUse, volumeUses } from '../../../contract/kinds/volume.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import { uidOf } from '../../state/user-ids.ts'
import { sharedPathOf, volumeOf, type VolumeRow } from '../../state/volumes.ts'
import type { Streams } from '../../store/store.ts'
import { within } from '../deadline.ts'
import { type Baseline, baselineOf } from '../disk/usage.ts'
import { homeOf } from '../docker/task-user.ts'
import { openUp } from '../docker/workspace.ts'
import { makeMountPoint } from '../mounts/mount-points.ts'
import { type Found, type Launch, type Runtime, StartFailure } from '../runtime.ts'
import type { AttemptVolumes, RunnerTiming, VolumeAttempt } from '../task/context.ts'
import { appendNotes } from '../task/notes.ts'
import type { MountedVolume } from '../task/records.ts'
import { fetchTree } from '../task/restore.ts'
import { crashNotes } from './crash-recovery.ts'
import { copyName, openShared, VolumeDirectories } from './directories.ts'
import { measureVolume, type SizeContext, SizeWatch, type VolumeTask } from './size-watch.ts'
import { isMounted, type SyncContext, VolumeSync } from './sync.ts'

export interface VolumesOptions
  extends Omit<SyncContext, 'directories' | 'timing'>, Pick<SizeContext, 'diskGuard'> {
  /** The directory of the tasks. */
  readonly tasks: string
  readonly streams: Streams
  readonly timing: RunnerTiming
}

/** One attempt's request to mount a volume. `uid` is null if the agent cannot give files to the task's user. */
interface Opening {
  readonly attempt: VolumeAttempt
  readonly use: VolumeUse
  readonly uid: number | null
  readonly signal: AbortSignal
}

/** The volumes on this node. See docs/decisions/0017-volumes.md. */
export class Volumes implements AttemptVolumes {
  readonly #options: VolumesOptions
  readonly #directories: VolumeDirectories
  readonly #sync: VolumeSync
  /** The last opening of each volume that is under way. Openings of one volume take turns. */
  readonly #openings = new Map<string, Promise<void>>()
  /** By directory. */
  readonly #watches = new Map<string, SizeWatch>()
  #sweeping: Promise<void> | undefined
  #isStopped = false

  constructor(options: VolumesOptions) {
    this.#options = options
    this.#directories = new VolumeDirectories(options.tasks)
    this.#sync = new VolumeSync({ ...options, directories: this.#directories })
  }

  /** Starts the syncs and deletions that are due. Never throws. */
  reconcile(): void {
    if (this.#isStopped) return
    this.#sync.reconcile()
    for (const [directory, watch] of this.#watches) if (watch.isOver) this.#watches.delete(directory)
    this.#sweeping ??= this.#sync
      .sweep()
      .catch((err: unknown) => {
        if (!(err instanceof ProblemError))
          this.#options.log.warn({ err }, 'failed to delete a volume; retrying')
      })
      .finally(() => (this.#sweeping = undefined))
  }

  /** A deletion in progress is not awaited, because shared storage may hang. The next agent repeats it. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#sync.stop()
  }

  async open(attempt: VolumeAttempt, runtime: Runtime, signal: AbortSignal): Promise<void> {
    const { owner, spec } = attempt.workload
    for (const use of volumeUses(spec)) {
      if (runtime.name === 'process' && use.target !== null)
        throw unavailable(message('volume.needs_container'))
      const uid = (await runtime.hasHostUsers?.()) ? uidOf(this.#options.cluster.state(), owner) : null
      const id = `${owner}/${use.name}`
      const before = this.#openings.get(id)
      const opening = Promise.allSettled([before]).then(() => this.#open(id, { attempt, use, uid, signal }))
      this.#openings.set(id, opening)
      await opening.finally(() => this.#openings.get(id) === opening && this.#openings.delete(id))
    }
  }

  watch(attempt: VolumeAttempt, found: Found, runtime: Runtime, signal: AbortSignal): () => Promise<unknown> {
    const watches = (attempt.record.volumes ?? []).flatMap((volume) => {
      if (!volume.baseline) return []
      const known = this.#watches.get(volume.source)
      const watch = known && !known.isOver ? known : new SizeWatch(volume, volume.baseline, this.#options)
      this.#watches.set(volume.source, watch)
      watch.add(
        taskOf(attempt, volume, (seconds) => runtime.stop(found, seconds)),
        signal,
      )
      return [watch]
    })
    return () => Promise.all(watches.map((watch) => watch.check()))
  }

  async #open(id: string, opening: Opening): Promise<void> {
    const { attempt, use, signal } = opening
    const { cluster, tasks } = this.#options
    signal.throwIfAborted()
    const row = volumeOf(cluster.state(), id)
    if (!row) throw unavailable(message('volume.missing', { name: use.name }))
    const shared = sharedPathOf(row)
    const source = shared ? await this.#openShared(row, shared, opening) : await this.#openLocal(row, opening)
    const isOnTaskDisk = (await stat(source)).dev === (await stat(tasks)).dev
    const baseline = use.read_only ? {} : { baseline: await this.#baselineOf(source, signal) }
    const { name, target, read_only: readOnly } = use
    await appendNotes(this.#options, attempt.task.id, attempt.task.attempt, [
      ...conflictNotes(row, name),
      ...(shared ? [] : await crashNotes(source, name)),
    ])
    const others = attempt.record.volumes?.filter((one) => one.id !== id) ?? []
    await attempt.save({
      volumes: [...others, { id, name, source, target, readOnly, isOnTaskDisk, ...baseline }],
    })
  }

  /** The tasks of an array need not each measure the volume. */
  async #baselineOf(directory: string, signal: AbortSignal): Promise<Baseline> {
    const watch = this.#watches.get(directory)
    if (watch && !watch.isOver) return watch.baseline()
    return baselineOf(await measureVolume(directory, signal), Date.now(), this.#options.diskGuard.levels())
  }

  async #openShared(row: VolumeRow, directory: string, { use, uid }: Opening): Promise<string> {
    const opened = within(30_000, openShared(directory, row.status.writers === 0, uid), 'shared storage')
    if (await opened.catch(() => false)) return directory
    throw unavailable(message('volume.no_shared_path', { name: use.name, path: directory }))
  }

  async #openLocal(row: VolumeRow, opening: Opening): Promise<string> {
    const { attempt, use, uid } = opening
    const [directories, copy] = [this.#directories, copyName(row)]
    // The attempt was given up, and its runner is about to notice.
    if (row.status.node !== this.#options.node) throw new Error(`The volume ${row.id} is on another node.`)
    const directory = directories.data(copy)
    await this.#sync.recover(row, opening.signal)
    const needsOwner = uid !== null && !(await directories.isOwnedBy(copy, uid))
    if (!use.read_only || needsOwner) await this.#sync.interrupt(copy)
    const isNew = !(await directories.exists(copy))
    if (isNew) await this.#restore(volumeOf(this.#options.cluster.state(), row.id) ?? row, opening)
    if (uid === null && isNew) await openUp(directory, 'a+rwX')
    if (uid !== null && (isNew || (needsOwner && !(await isMounted(this.#options.records, directory, true)))))
      await directories.giveTo(copy, uid)
    if (attempt.workload.spec.user === 'root' && !use.read_only) await directories.forgetOwner(copy)
    if (!use.read_only) await directories.beginWriting(copy)
    return directory
  }

  async #restore(row: VolumeRow, { attempt, use: { name }, signal }: Opening): Promise<void> {
    const { blobs, space, timing } = this.#options
    const { tree } = row.status
    if (!tree) return this.#directories.create(copyName(row), undefined)
    const note = `Copying volume ${name} (${formatBytes(tree.bytes)}, synced at ${tree.as_of}) to this node.`
    await appendNotes(this.#options, attempt.task.id, attempt.task.attempt, [note])
    const source = { blobs, space, patienceMs: timing.startPatience, retryMs: timing.retry }
    await this.#directories
      .create(copyName(row), (directory) => fetchTree(tree, directory, source, signal))
      .catch((error: Error) => {
        signal.throwIfAborted()
        throw unavailable(message('volume.not_restored', { name, cause: error.message }))
      })
  }
}

const unavailable = (text: StartFailure['text']) => new StartFailure('volume_unavailable', text)

/** The log is where users look when they miss a file. */
const conflictNotes = ({ status }: VolumeRow, name: string): string[] =>
  status.conflicts.map(({ generation: id, node_name: node, tree }) =>
    tree
      ? render(message('volume.conflict_saved', { name, node, id }))
      : `Volume ${name} lacks any files that ${node} had not synced when it was lost. They become conflict copy ${id} if ${node} returns.`,
  )

function taskOf(attempt: VolumeAttempt, { id }: MountedVolume, stop: VolumeTask['stop']): VolumeTask {
  return {
    stop,
    blame: (violation) => attempt.remember({ violation }),
    rememberBaseline: (baseline) =>
      attempt.remember({
        volumes: (attempt.record.volumes ?? []).map((one) => (one.id === id ? { ...one, baseline } : one)),
      }),
  }
}

/** Adds an attempt's volumes to its launch. Root gets the same home as the user, so that the image's /root stays visible. */
export async function withVolumes(
  launch: Launch,
  { record: { volumes = [], runtime } }: VolumeAttempt,
): Promise<Launch> {
  if (!volumes.length) return launch
  const home = homeOf(launch.person)
  const binds = volumes.map(({ source, target, readOnly }) => ({ source, target: target ?? home, readOnly }))
  for (const { target } of binds)
    await makeMountPoint(launch, target, 'directory').catch((error: Error) => {
      throw unavailable(message('mount.failed', { path: target, cause: error.message }))
    })
  const source = volumes.find(({ target }) => target === null)?.source
  const env = source ? { HOME: runtime === 'process' ? source : home, ...launch.env } : launch.env
  return { ...launch, binds: [...binds, ...(launch.binds ?? [])], env }
}
