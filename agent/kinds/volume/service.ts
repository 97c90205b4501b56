import {
  type Actor,
  type ExperimentSpec,
  invalidField,
  permits,
  ProblemError,
} from '../../../contract/index.ts'
import { type VolumeFile, volumeUses } from '../../../contract/kinds/volume.ts'
import { nameOf } from '../../../contract/trees/path.ts'
import { userOf } from '../../api/access/actors.ts'
import { authorize, authorizeOwn, ownTarget } from '../../api/access/authorize.ts'
import type { ServiceDeps } from '../../api/context.ts'
import type { Page, PageQuery } from '../../api/paging.ts'
import { findResource, type PutRequest, ResourceService } from '../../api/resources.ts'
import {
  archiveDownload,
  type Download,
  fileDownload,
  listTree,
  type TreeQuery,
} from '../../api/tree-files.ts'
import { resourceTarget } from '../../state/core/references.ts'
import { checkVolumes } from '../../state/volumes/volume-use.ts'
import { uidOf } from '../../state/users/user-ids.ts'
import { isDirty, volumeName, type VolumeRow } from '../../state/volumes/queries.ts'
import { TreeView } from '../../store/trees/view.ts'
import { StorageCheck } from './storage-check.ts'
import { checkTeamVolumeName } from './state.ts'
import { teamStorageFor } from './team-storage.ts'

interface Selection extends TreeQuery {
  /** The ID of a conflict copy. The default is the last sync. */
  readonly conflict?: number | undefined
}

/** Manages volumes, their files and their storage. `ref` is `NAME` or `OWNER/NAME`. */
export class VolumeService extends ResourceService<'volume'> {
  readonly #deps: ServiceDeps
  readonly #check: StorageCheck

  constructor(deps: ServiceDeps) {
    super(deps, 'volume')
    this.#deps = deps
    this.#check = new StorageCheck(deps.cluster)
  }

  async files(actor: Actor, ref: string, query: PageQuery & Selection): Promise<Page<VolumeFile>> {
    const { view } = await this.#open(actor, ref, query)
    return { ...(await listTree(view, query)), resource_version: this.#deps.cluster.status().applied }
  }

  /** Returns a file, or a directory as a tar file. */
  async download(actor: Actor, ref: string, query: Selection): Promise<Download> {
    const { row, view, entry } = await this.#open(actor, ref, query)
    if (!view) throw new ProblemError('conflict', `Volume ${row.id} has not been synced yet.`)
    if (entry?.type === 'file') return fileDownload(view, entry)
    return archiveDownload(view, query.path ?? '', nameOf(query.path ?? '') || volumeName(row))
  }

  async deleteConflict(actor: Actor, ref: string, conflict: string): Promise<void> {
    if (!permits(actor, 'volume:delete', ownTarget(actor))) authorizeOwn(actor, 'volume:read')
    const row = await this.#find(actor, ref)
    authorize(actor, 'volume:delete', resourceTarget(row))
    if (!/^\d{1,15}$/.test(conflict))
      throw new ProblemError('conflict', `Volume ${row.id} has no such conflict copy.`)
    await this.#deps.cluster.propose(
      { type: 'volume.delete_conflict', id: row.id, generation: Number(conflict) },
      actor,
    )
  }

  /** Throws ProblemError `conflict` unless every node can store volumes in the directory. */
  checkStorage(actor: Actor, path: string): Promise<void> {
    return this.#check.run(path, uidOf(this.#deps.cluster.state(), userOf(actor)))
  }

  protected override async prepare(actor: Actor, request: PutRequest<'volume'>) {
    const { id, team, fields, before } = request
    const prepared = await super.prepare(actor, request)
    if (before && fields.team_writable === !before.spec.team_writable)
      throw new ProblemError(
        'conflict',
        `Volume ${id} already exists, and is ${fields.team_writable ? 'not ' : ''}a team volume. That cannot be changed.`,
        { hint: 'Create a volume with another name, and copy the files in a job that mounts both.' },
      )
    if (before || !fields.team_writable) return prepared
    if (!team) throw invalidField('/team', 'expected the team that shares the volume')
    checkTeamVolumeName(id)
    return { ...prepared, data: await teamStorageFor(this.#deps.cluster.state(), team, userOf(actor)) }
  }

  /** Opens the selected tree, if the volume has one. Throws ProblemError `not_found` if the path is not in it. */
  async #open(actor: Actor, ref: string, { conflict, path }: Selection) {
    authorizeOwn(actor, 'volume:read')
    const row = await this.#find(actor, ref)
    authorize(actor, 'volume:read', resourceTarget(row))
    const tree = treeOf(row, conflict)
    const view = tree && (await TreeView.open(this.#deps.blobs, tree))
    const entry = path ? await view?.find(path) : undefined
    if (path && !entry)
      throw new ProblemError('not_found', `${path.slice(0, 200)} not found in volume ${row.id}.`, {
        ...(conflict === undefined &&
          isDirty(row.status) && {
            hint: 'The volume may have newer files than its last sync. To get one from a running job, use `submarine cp`.',
          }),
      })
    return { row, view, entry }
  }

  async #find(actor: Actor, ref: string): Promise<VolumeRow> {
    await this.#deps.cluster.barrier()
    return findResource(actor, this.#deps.cluster.state(), 'volume', ref) as VolumeRow
  }
}

function treeOf({ id, status }: VolumeRow, conflict: number | undefined) {
  if (status.shared_root)
    throw new ProblemError(
      'conflict',
      `Volume ${id} is on shared storage, so its files can only be read in a task.`,
      {
        hint: 'Mount it with `submarine run --volume`.',
      },
    )
  if (conflict === undefined) return status.tree
  const copy = status.conflicts.find(({ generation }) => generation === conflict)
  if (!copy) throw new ProblemError('not_found', `Volume ${id} has no conflict copy ${conflict}.`)
  if (!copy.tree)
    throw new ProblemError(
      'conflict',
      `Conflict copy ${conflict} is saved only when ${copy.node_name} has returned.`,
    )
  return copy.tree
}

/**
 * Throws ProblemError `forbidden` if the actor's token may not read or change the volumes that a spec mounts, and
 * `invalid_spec` if one does not exist.
 */
export async function authorizeVolumes(
  { cluster }: ServiceDeps,
  actor: Actor,
  spec: ExperimentSpec,
): Promise<void> {
  const uses = volumeUses(spec)
  if (!uses.length) return
  authorizeOwn(actor, 'volume:read')
  if (uses.some(({ read_only }) => !read_only)) authorizeOwn(actor, 'volume:edit')
  await cluster.barrier()
  const owner = userOf(actor)
  checkVolumes(cluster.state(), spec, owner)
  // A volume of a team is closed to a creator who has left it.
  for (const { name } of uses)
    if (cluster.state().resources.has(`volume:${owner}/${name}`))
      findResource(actor, cluster.state(), 'volume', name)
}
