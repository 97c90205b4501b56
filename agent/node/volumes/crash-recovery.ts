import { readdir } from 'node:fs/promises'
import { failedWith, ProblemError } from '../../../contract/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { usersOf } from '../../state/volumes/volume-use.ts'
import { volumeKey, volumeOf, type VolumeRow } from '../../state/volumes/queries.ts'
import { TreeReader } from '../../store/trees/reader.ts'
import { replicateTree } from '../../store/trees/replicate.ts'
import { rollBack } from '../../store/trees/roll-back.ts'
import { copyName, type VolumeDirectories } from './directories.ts'
import { type SaveContext, saveVolume } from './save.ts'

export interface RecoveryContext extends SaveContext {
  readonly cluster: Pick<Cluster, 'state' | 'propose' | 'barrier'>
  readonly directories: VolumeDirectories
  readonly node: string
}

const explanation =
  'The host crashed, so the volume was reset to its last sync. Newer files may be incomplete, and are in'

const asideOf = (boot: string) => `unsynced-${boot.slice(0, 8)}`

/** Whether a volume was reset to its last sync because the host crashed at the end of this boot. Throws like `Blobs.open`. */
export async function wasRolledBack(
  blobs: SaveContext['blobs'],
  { status }: VolumeRow,
  boot: string,
): Promise<boolean> {
  return !!status.tree && !!(await (await TreeReader.open(blobs, status.tree)).get(asideOf(boot)))
}

/** Returns lines for a task's log, until the user has deleted the files that were set aside. */
export async function crashNotes(directory: string, volume: string): Promise<string[]> {
  const names = (await readdir(directory)).filter((name) => /^unsynced-\w{8}$/.test(name))
  return names
    .slice(0, 5)
    .map(
      (name) => `Volume ${volume}: ${explanation} ${name}. Delete that directory when you no longer need it.`,
    )
}

/**
 * If the host crashed while a volume was writable, publishes its last sync with the newer files beside it, and removes the
 * directory. The next task restores it. Returns whether it did so. It can be repeated after an interruption.
 */
export async function recoverVolume(
  context: RecoveryContext,
  known: VolumeRow,
  signal: AbortSignal,
): Promise<boolean> {
  const { cluster, directories, node, blobs, scratch, timing } = context
  const copy = copyName(known)
  const key = volumeKey(known)
  const boot = await directories.crashedBoot(copy, signal)
  if (!boot) return false
  await cluster.barrier()
  const row = volumeOf(cluster.state(), known.id)
  if (!row || copyName(row) !== copy)
    throw new ProblemError('stale_attempt', `The volume ${known.id} has moved.`)
  const { generation, syncs, writers, tree: previous } = row.status
  using lease = blobs.lease()
  const found = await saveVolume(lease, context, {
    row,
    directory: directories.data(copy),
    previous,
    budget: 2 * row.spec.size,
    signal,
  })
  const aside = asideOf(boot)
  const rescued = found.warning && directories.rescuePath(`${copy}-${aside}`)
  const more = found.warning
    ? `\n${render(found.warning)}\nAn admin can find all files in ${rescued} on ${node}.`
    : ''
  const options = {
    blobs: lease,
    scratch,
    aside,
    readme: `${explanation} the directory "files".${more}`,
    isIncomplete: !!rescued,
  }
  const merged = await rollBack(found.tree, previous ?? undefined, options).catch((error: unknown) => {
    if (!failedWith(error, 'not_found', 'data_damaged')) throw error
    // The last sync is lost too, so these files are all that is left.
    return rollBack(found.tree, undefined, options)
  })
  const tree = merged
    ? {
        ...merged,
        holders: await replicateTree(merged, { blobs: lease, key, patienceMs: timing.copyPatience, signal }),
      }
    : found.tree
  // An attempt that was announced before the crash can still start, and is not counted as a writer again.
  const mayWrite = usersOf(cluster.state(), row).some(
    ({ task }) => task.state === 'Starting' && task.token_sha256,
  )
  const report = { id: row.id, key, generation, syncs, writers: mayWrite ? null : writers }
  await cluster.propose(
    { type: 'volume.sync', ...report, tree, bytes: tree.bytes, warning: null },
    { kind: 'node', node },
  )
  // Even a file with the size and time of its synced version can lack its content.
  await directories.discard(copy, rescued)
  return true
}
