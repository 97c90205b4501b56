import type { Cluster } from '../../cluster-interface/cluster.ts'
import { modelsOwnedBy, treesOfModel } from '../../state/resources/models.ts'
import { resourceRefs, trashRefs, workloadRefs } from '../../state/core/references.ts'
import type { State, WorkloadRow } from '../../state/state.ts'
import { payersOf } from '../../state/storage/storage-totals.ts'
import { forEachInSlices } from './blob-lists.ts'

/** A reference to an upload by a workload, a resource, a model version or an entry of the trash. */
export interface UploadUse {
  readonly sha256: string
  readonly owner: string
}

/** An upload with more archived users than this can only be pruned. */
const maxOtherUses = 20

export const uploadsOfWorkload = ({ owner, spec, flow }: WorkloadRow): UploadUse[] =>
  (flow?.uploads ?? [spec.code?.upload]).flatMap((sha256) => (sha256 ? { sha256, owner } : []))

/**
 * Returns the uploads among `candidates` and their parts that a user pays for but does not need, trees first. Each maps to
 * another user who needs it, or to null. If `areEnding` is set, each candidate stands for one reference that is ignored.
 */
export async function unneededUploads(
  cluster: Pick<Cluster, 'state' | 'archive'>,
  user: string,
  candidates: readonly UploadUse[],
  areEnding: boolean,
): Promise<Map<string, string | null>> {
  const state = cluster.state()
  const archive = cluster.archive()
  const isPaid = (sha256: string) => {
    const row = state.blobs.get(sha256)
    return !!row && payersOf(row).includes(user)
  }
  const own = Map.groupBy(
    candidates.filter(({ sha256, owner }) => owner === user && isPaid(sha256)),
    digestOf,
  )
  const unneeded = new Map<string, string | null>()
  if (!own.size) return unneeded
  const trees = Map.groupBy(treesOf(state, user), digestOf)
  for (const [sha256, { length }] of own) {
    const ending = areEnding ? length : 0
    const archived = await archive.find('code', sha256, ending + maxOtherUses)
    const users = [...usersOf(state, sha256), ...archived.map(({ workload }) => workload.owner)]
    const uses = users.filter((one) => one === user).length + (trees.get(sha256)?.length ?? 0)
    if (uses <= ending && archived.length < ending + maxOtherUses)
      unneeded.set(sha256, users.find((one) => one !== user) ?? null)
  }
  // A part is hardly ever the tar file of an archived job, so only an actual release looks for one.
  const isOldCode = async (part: string) => !areEnding && (await archive.find('code', part, 1)).length > 0
  for (const [sha256, heir] of [...unneeded])
    for (const part of state.blobs.get(sha256)?.tree?.blobs ?? [])
      if (isPaid(part) && !usersOf(state, part).length && !(await isOldCode(part)))
        unneeded.set(part, unneeded.get(part) ?? heir)
  await forEachInSlices(unneeded.size ? state.blobs : [], ([sha256, { tree }]) => {
    if (tree?.blobs.some((part) => unneeded.has(part)) && !unneeded.has(sha256) && isPaid(sha256))
      for (const part of tree.blobs) unneeded.delete(part)
  })
  return unneeded
}

const digestOf = ({ sha256 }: { sha256: string }) => sha256

const treesOf = (state: State, user: string) => [
  ...modelsOwnedBy(state, user).flatMap(treesOfModel),
  ...trashRefs.find(state.trash, `owner:${user}`).flatMap(({ trees }) => trees),
]

const usersOf = ({ workloads, resources, trash, mirrorImports }: State, sha256: string): string[] =>
  [
    ...workloadRefs.find(workloads, `blob:${sha256}`),
    ...resourceRefs.find(resources, `blob:${sha256}`),
    ...trashRefs.find(trash, `blob:${sha256}`),
    ...mirrorImports.filter(({ upload }) => upload === sha256).values(),
  ].map(({ owner }) => owner)
