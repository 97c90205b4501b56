// Training code expects a shared file system: one rank writes a checkpoint, and all ranks read it.
import type { TreeEntry } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { isBelow } from '../../../contract/trees/path.ts'
import type { State, TaskRow } from '../../state/state.ts'
import type { Blobs } from '../../store/store.ts'
import { Cursor, readManifest } from '../../store/trees/manifest.ts'
import { Overwrites, type UnionEntry, unionOfRanks } from '../../store/trees/union.ts'
import type { Attempt } from '../attempt/attempt.ts'
import { isEventFile } from '../attempt/output-rules.ts'
import { type Inheritance, inheritanceOf } from './restore.ts'

type Rank = Pick<Attempt, 'task' | 'workload'>

/** The list is part of the attempt's record. A file that does not fit into it is only saved once more. */
const maxReplacedPaths = 100_000

const ranksOf = ({ task, workload }: Rank, { tasks }: Pick<State, 'tasks'>): TaskRow[] =>
  task.rank === undefined ? [] : workload.tasks.flatMap((id) => tasks.get(id) ?? [])

/**
 * Returns the saved outputs of the other ranks. `fallback` has each rank's previous sync where one is retained, and
 * `olderSync` is one of those.
 */
export function inheritanceOfPeers(rank: Rank, state: Pick<State, 'tasks'>) {
  const peers = ranksOf(rank, state).filter(({ id, past }) => id !== rank.task.id && past?.length)
  // The first sync of a peer that has started sooner replaces the outputs of its earlier attempts.
  const all = peers.map((peer) => inheritanceOf({ past: [...(peer.past ?? []), asPast(peer)] }))
  return {
    newest: all.flatMap(([newest]) => newest ?? []),
    fallback: all.flatMap((choices) => choices.at(-1) ?? []),
    olderSync: all.findLast((choices) => choices.length > 1)?.at(-1),
  }
}

const asPast = (task: TaskRow) => ({ ...task, finished_at: task.artifacts?.as_of ?? '' })

/**
 * Returns the time between the gang's earlier attempts and this one, in microseconds since 1970, or undefined for a task
 * without peers. All ranks get the same value, so the order of attempts does not depend on their nodes' clocks.
 */
export function attemptBoundary(rank: Rank, state: Pick<State, 'tasks'>): number | undefined {
  const ranks = ranksOf(rank, state)
  if (ranks.length < 2) return undefined
  const earlier = ranks.flatMap(({ past = [] }) => past.filter(({ attempt }) => attempt < rank.task.attempt))
  const endMs = Math.max(0, ...earlier.map(({ finished_at }) => Date.parse(finished_at) + 1))
  // A node with a fast clock may have set the last end, and the value must still grow.
  return 1000 * endMs + rank.task.attempt
}

/**
 * Splits the union of a gang's outputs for one rank. `peers` must be restored first, and belongs to the baseline, so
 * that it does not become this rank's outputs. `own` lacks the files that a peer has replaced or deleted.
 * Throws like `readManifest`.
 */
export async function splitUnion(
  peers: readonly [Inheritance, ...Inheritance[]],
  own: Inheritance | undefined,
  blobs: Pick<Blobs, 'open'>,
) {
  // A copy of another rank's TensorBoard files would be collected as this task's metrics.
  const others = peers.map(({ tree }) => ({ ...tree, includes: (entry: TreeEntry) => !isEventFile(entry) }))
  const union = () => unionOfRanks(blobs, own ? [...others, own.tree] : others, others.length)
  const isOwn = ({ task }: UnionEntry) => task === others.length
  const part = (includes: (entry: UnionEntry) => boolean) =>
    async function* () {
      for await (const entry of union()) if (entry.type === 'directory' || includes(entry)) yield entry
    }
  const overwrites = new Overwrites()
  const saved = own && readManifest(blobs, own.tree)
  const replaced = await findReplaced(saved, union(), isOwn, overwrites)
  const without = [...(own?.tree.without ?? []), ...replaced]
  return {
    peers: { ...peers[0], tree: { ...peers[0].tree, entries: part((entry) => !isOwn(entry)) } },
    own: own && { ...own, tree: { ...own.tree, without, entries: part(isOwn) } },
    warning: overwrites.count ? message('gang.overwritten', overwrites.sample()) : undefined,
  }
}

/** Returns the topmost paths of a rank's tree at which the union has something else. */
async function findReplaced(
  saved: AsyncIterable<TreeEntry> | undefined,
  union: AsyncIterable<UnionEntry>,
  isOwn: (entry: UnionEntry) => boolean,
  overwrites: Overwrites,
): Promise<string[]> {
  await using cleanUp = new AsyncDisposableStack()
  const own = cleanUp.adopt(await Cursor.open(saved), (cursor) => cursor.close())
  const replaced: string[] = []
  const add = (path: string) => {
    if (replaced.length < maxReplacedPaths && !isBelow(path, replaced.at(-1) ?? '/')) replaced.push(path)
  }
  const passTo = async (path?: string) => {
    for (let gone; (gone = own.head) && own.isBefore(path); await own.take(gone.path)) add(gone.path)
  }
  for await (const entry of union) {
    if (entry.rival !== undefined) overwrites.add(entry)
    await passTo(entry.path)
    const before = await own.take(entry.path)
    const stays =
      entry.type === 'file' || entry.type === 'symlink' ? isOwn(entry) : before?.type === entry.type
    if (before && !stays) add(entry.path)
  }
  await passTo()
  return replaced
}
