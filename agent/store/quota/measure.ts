// Measures what the running totals of the rules cannot know: shared content, and the size of the trash.
import { isDeepStrictEqual } from 'node:util'
import { system } from '../../state/commands.ts'
import { trashRefs } from '../../state/core/references.ts'
import { nominalParts, noStorage } from '../../state/storage/storage.ts'
import type { StorageParts, StoredTree } from '../../state/state.ts'
import { unlessAborted } from '../peer-io.ts'
import { DistinctBytes, forEachInSlices } from './blob-lists.ts'
import { ContentIndex, type ContentSources, type Snapshot } from './content-index.ts'
import { type Holding, inChargingOrder, unshared } from './holdings.ts'
import { unneededUploads } from './released-uploads.ts'

const partOf = {
  image: 'images',
  task: 'outputs',
  run: 'outputs',
  upload: 'uploads',
  model: 'models',
  volume: 'volumes',
  trash: 'trash',
} as const

/** Returns undefined if a measurement fails or takes too long for a request. It then continues, and fills the caches. */
export const ifQuick = <T>(work: Promise<T>): Promise<T | undefined> =>
  unlessAborted(work, AbortSignal.timeout(8000)).catch(() => undefined)

/** The snapshots that were measured in full, with the corrections that the state had afterwards. */
const measured = new WeakMap<Snapshot, unknown>()

/** Records the corrections to the storage usage of some users, or of all. */
export async function publishUserUsage(sources: ContentSources, users?: readonly string[]): Promise<void> {
  const { cluster } = sources
  const index = ContentIndex.of(sources)
  const snapshot = await index.snapshot()
  const recorded = () => cluster.state().cluster.first()?.user_storage
  if (measured.has(snapshot) && measured.get(snapshot) === recorded()) return
  index.lists.prune(snapshot.holdings)
  const byUser = Map.groupBy(snapshot.holdings, ({ user }) => user)
  let isComplete = !users
  for (const user of new Set(users ?? [...byUser.keys(), ...(recorded() ?? []).map((one) => one.user)])) {
    const holdings = inChargingOrder(byUser.get(user) ?? [])
    if (!(await index.lists.load(holdings))) isComplete = false
    const corrections = await correctionsOf(sources, snapshot, user, holdings)
    if (
      isDeepStrictEqual(corrections, recorded()?.find((one) => one.user === user)?.corrections ?? noStorage)
    )
      continue
    isComplete = false
    await cluster.propose({ type: 'user.storage', user, corrections, read_at: snapshot.applied }, system)
  }
  if (isComplete) measured.set(snapshot, recorded())
}

async function correctionsOf(
  sources: ContentSources,
  { state, trashedCode }: Snapshot,
  user: string,
  holdings: readonly Holding[],
): Promise<StorageParts> {
  const { lists } = ContentIndex.of(sources)
  const inTrash = trashRefs
    .find(state.trash, `owner:${user}`)
    .flatMap(({ refs, trees }) => [
      ...refs.map((ref) => ref.replace(/^blob:/, '')),
      ...trees.map(({ sha256 }) => sha256),
    ])
    .map((sha256) => ({ sha256, owner: user }))
  const uploads = await unneededUploads(sources.cluster, user, [...inTrash, ...trashedCode], true)
  const marked = holdings.map((one) =>
    one.source === 'upload' && uploads.has(one.id) ? { ...one, isTrash: true } : one,
  )
  const corrections = { ...noStorage }
  const distinct = new DistinctBytes()
  // These parts are counted again, because their totals already leave out some shared content.
  const recounted: (keyof StorageParts)[] = ['models', 'trash']
  const nominal = nominalParts(state, user)
  for (const part of recounted) corrections[part] -= nominal[part]
  await forEachInSlices(inChargingOrder(marked), (holding) => {
    const part = partOf[holding.source]
    const bytes = distinct.charge(lists.of(holding), holding)
    if (part === 'images') return
    if (!recounted.includes(part)) corrections[part] -= holding.charged
    corrections[holding.isTrash ? 'trash' : part] += bytes
  })
  return corrections
}

/** Returns the bytes of a new tree that a user already pays for, or 0 if that is not known quickly. */
export async function paidBytes(
  sources: ContentSources,
  user: string,
  { sha256, holders, stored }: Pick<StoredTree, 'sha256' | 'holders' | 'stored'>,
): Promise<number> {
  const index = ContentIndex.of(sources)
  const added: Holding = { ...unshared(user, stored, false), form: 'tree', sha256, holders }
  const { holdings = [] } = (await ifQuick(index.snapshot())) ?? {}
  const own = holdings.filter((one) => one.user === user && one.charged > 0)
  await ifQuick(index.lists.load([added, ...own]))
  const distinct = new DistinctBytes()
  await forEachInSlices(own, (one) => distinct.add(index.lists.of(one), 0))
  return stored - distinct.add(index.lists.of(added), stored)
}
