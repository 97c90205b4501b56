// Leads from a user's storage total to the objects and directories that take the space.
import { browsableKinds, type StorageReport } from '../../contract/cluster/storage.ts'
import { type Actor, permits, ProblemError } from '../../contract/index.ts'
import { resourceId } from '../../contract/kinds/define.ts'
import type { SpecOf } from '../../contract/kinds/index.ts'
import { taskName } from '../../contract/workload/tasks.ts'
import type { ModelRow } from '../state/resources/models.ts'
import { resourceRefs, resourceTarget } from '../state/core/references.ts'
import { withFiles } from '../state/tasks/attempts.ts'
import { checkNotExpired } from '../state/deletion/retention.ts'
import { trashAccess } from '../state/deletion/trash.ts'
import type { ResourceRow, State } from '../state/state.ts'
import { uploadedTree } from '../state/storage/uploads.ts'
import { chargedBytes, type VolumeRow } from '../state/volumes/queries.ts'
import { directorySizes } from '../store/trees/directory-sizes.ts'
import type { TreeRef } from '../store/trees/manifest.ts'
import { TreeView } from '../store/trees/view.ts'
import { authorize, findExperiment, tasksOf } from './access/authorize.ts'
import type { ServiceDeps } from './context.ts'
import { findResource } from './resources.ts'

const maxResources = 20
const maxDirectories = 50

type Directory = NonNullable<StorageReport['directories']>[number]
/** The files of one task, version or conflict copy. */
interface Source extends Pick<Directory, 'task' | 'version' | 'conflict'> {
  readonly tree: TreeRef & { readonly bytes: number }
}

/** Returns the largest models, datasets, volumes and trash entries of a user that the actor can see. */
export function largestResources(state: State, actor: Actor, user: string): StorageReport['resources'] {
  const all: StorageReport['resources'] = []
  for (const row of resourceRefs.find(state.resources, `owner:${user}`)) {
    const kind = browsableKinds.find((one) => one === row.kind)
    if (kind && permits(actor, `${kind}:read`, resourceTarget(row)))
      all.push({ kind, id: row.id, name: row.id.slice(row.id.indexOf('/') + 1), bytes: sizeOf(state, row) })
  }
  for (const row of state.trash.values())
    if (row.owner === user && permits(actor, ...trashAccess(row)))
      all.push({ kind: 'trash', id: row.id, name: row.name, bytes: row.bytes })
  return all
    .filter(({ bytes }) => bytes > 0)
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, maxResources)
}

/**
 * Returns the largest directories of a user's experiment, or of `KIND:NAME`. The actor needs the permission to read its
 * files. Throws ProblemError `not_found`, `forbidden`, `conflict`, `data_expired` or `node_unreachable`.
 */
export async function largestDirectories(
  deps: ServiceDeps,
  actor: Actor,
  { user, of, signal }: { user: string; of: string; signal?: AbortSignal | undefined },
): Promise<Directory[]> {
  const { owner, sources } = await findSources(deps, actor, user, of)
  if (owner !== user)
    throw new ProblemError('not_found', `${of} belongs to ${owner}, and not to ${user}.`, {
      hint: `Use an ID that \`submarine storage usage ${user}\` lists.`,
    })
  const largest: Directory[] = []
  const smallest = () => largest[maxDirectories - 1]?.bytes ?? 0
  for (const { tree, ...place } of sources.sort((a, b) => b.tree.bytes - a.tree.bytes)) {
    // Each tree adds its root, so at most `maxDirectories` manifests are read.
    if (tree.bytes <= smallest()) break
    const view = await TreeView[place.task ? 'ofOutputs' : 'open'](deps.blobs, tree)
    for await (const directory of directorySizes(view, signal)) {
      if (!directory.bytes || directory.bytes < smallest()) continue
      largest.push({ ...place, ...directory })
      largest.sort((a, b) => b.bytes - a.bytes || a.path.length - b.path.length).splice(maxDirectories)
    }
  }
  return largest
}

async function findSources(
  { cluster }: ServiceDeps,
  actor: Actor,
  user: string,
  of: string,
): Promise<{ owner: string; sources: Source[] }> {
  const kind = browsableKinds.find((one) => of.startsWith(`${one}:`))
  if (kind) {
    const row: ResourceRow = findResource(
      actor,
      cluster.state(),
      kind,
      resourceId(user, of.slice(kind.length + 1)),
    )
    authorize(actor, `${kind}:read`, resourceTarget(row))
    if (kind === 'volume' && (row as VolumeRow).status.shared_root)
      throw new ProblemError(
        'conflict',
        `Volume ${row.id} is on shared storage, so only a task can measure its directories.`,
        {
          hint: 'Mount it with `submarine run --volume`, and run `du`.',
        },
      )
    return { owner: row.owner, sources: sourcesOf(cluster.state(), row) }
  }
  const { row, state } = await findExperiment(cluster, actor, 'artifact:read', of, 'strong')
  checkNotExpired(state, row, 'outputs')
  if (row.flow)
    throw new ProblemError('conflict', `${row.name} has no files of its own.`, {
      hint: 'Choose one of its trials or steps.',
    })
  const sources = tasksOf(state, row).flatMap((task) => {
    const tree = withFiles(task).artifacts
    return tree && tree.stored !== 0 ? [{ task: taskName(task), tree }] : []
  })
  return { owner: row.owner, sources }
}

function sourcesOf(state: State, row: ResourceRow): Source[] {
  if (row.kind === 'model')
    return (row as ModelRow).status.versions.flatMap(({ version, tree, source }) =>
      source.kind === 'host' ? [] : { version, tree },
    )
  if (row.kind === 'volume') {
    const { tree, conflicts } = (row as VolumeRow).status
    const copies = conflicts.flatMap(({ generation, tree }) => (tree ? [{ conflict: generation, tree }] : []))
    return tree ? [{ tree }, ...copies] : copies
  }
  return [row, ...row.past].flatMap(({ version, spec }) => {
    const { upload = '' } = spec as SpecOf<'dataset'>
    const bytes = state.blobs.get(upload)?.tree?.bytes
    return bytes ? [{ version, tree: { ...uploadedTree(state, upload), bytes } }] : []
  })
}

/** Versions with the same tree count once. A volume can have more than its last sync. */
function sizeOf(state: State, row: ResourceRow): number {
  const trees = new Map(sourcesOf(state, row).map(({ tree }) => [tree.sha256, tree.bytes]))
  const saved = trees.values().reduce((sum, bytes) => sum + bytes, 0)
  return row.kind === 'volume' ? Math.max(saved, chargedBytes((row as VolumeRow).status)) : saved
}
