import type { RestoreRequest } from '../../../contract/data/deletion.ts'
import { type Actor, invalidField, permits, ProblemError } from '../../../contract/index.ts'
import { refPattern } from '../../../contract/kinds/define.ts'
import type { KindName } from '../../../contract/kinds/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { tried } from '../../state/apply.ts'
import type { Command } from '../../state/commands.ts'
import { dataUploadsOf } from '../../state/scheduling/datasets.ts'
import { dependantsOfResource, wouldBreak } from '../../state/deletion/dependants.ts'
import type { KindTable } from '../../state/core/kind-table.ts'
import { resourceTarget } from '../../state/core/references.ts'
import { itemsOfTrash, replicatedContent } from '../../state/storage/replicated-content.ts'
import { contentOfResource, uploadsAmong } from '../../state/storage/resource-content.ts'
import type { ResourceRow, State, TrashRow } from '../../state/state.ts'
import { unsyncedBytesOf, type VolumeRow, volumeTeam } from '../../state/volumes/queries.ts'
import { supportsLevel } from '../../state/nodes/upgrade.ts'
import { onlyVersion, versionsOf } from '../../state/resources/history.ts'
import { userOf } from '../access/actors.ts'
import { dependantViews, mayForce, rollbackViews } from './dependants.ts'
import type { DeletionOptions, PlannedDeletion, TrashHandler } from './plan.ts'

/** Plans the deletion of a resource that the actor may delete. Throws ProblemError if not even `force` would help. */
export function planResourceDeletion(
  cluster: Cluster,
  actor: Actor,
  row: ResourceRow,
  { deletion }: KindTable<KindName>,
  options: DeletionOptions,
  ofRuns?: { runs_checked?: number; bytes: number },
): PlannedDeletion {
  const state = cluster.state()
  const { kind, id, owner } = row
  const mode = modeOf(actor, row, deletion === 'trash', options)
  const command = {
    ...({ type: 'resource.delete', kind, id, if_version: options.ifVersion } as const),
    ...mode,
    ...ofRuns,
    planned_at: row.updated_at,
  }
  tried(state, { ...command, force: true, runs_checked: undefined }, Date.now(), actor)
  const { bytes, refs, trees } = contentOfResource(state, row)
  const target = { name: `${kind} ${id}`, access: resourceTarget(row) }
  return {
    objects: [{ kind, id, name: id, owner, count: 1, bytes, action: mode.trash ? 'trash' : 'delete' }],
    dependants: dependantViews(
      actor,
      state,
      dependantsOfResource(state, row),
      target,
      (one) => deletion !== 'credential' && wouldBreak(row, one),
    ).concat(rollbackViews(actor, state, row, target)),
    fingerprint: [row.created_at, row.updated_at, row.version].join(),
    released: () => ({
      items: itemsOfResource(state, row),
      uploads: [...uploadsOf({ refs, owner }), ...mountedUploads(state, row, uploadsAmong(refs))],
      // The tree of a live volume is charged for all its files.
      unsaved: workingCopyOf(state, { kind, owner, content: row }).map((one) =>
        trees.length ? { ...one, quota: 0 } : one,
      ),
    }),
    apply: () => proposeDeletion(cluster, actor, command),
  }
}

/** Plans the deletion of an earlier version. Throws like `planResourceDeletion`. */
export function planEarlierVersionDeletion(
  cluster: Cluster,
  actor: Actor,
  row: ResourceRow,
  { deletion }: KindTable<KindName>,
  { version, ...options }: DeletionOptions & { version: number },
): PlannedDeletion {
  const state = cluster.state()
  if (!supportsLevel(state, 5))
    throw new ProblemError(
      'unsupported',
      'A single version can be deleted only when all nodes are upgraded.',
      {
        hint: 'See /docs/admin/upgrade in the console.',
      },
    )
  const { kind, owner } = row
  const id = `${row.id}@${version}`
  const mode = modeOf(actor, row, deletion === 'trash', options)
  const { bytes, refs } = contentOfResource(state, onlyVersion(row, version))
  const others = versionsOf(row).flatMap((one) => (one.version === version ? [] : one.refs))
  const target = { name: `${kind} ${id}`, access: resourceTarget(row) }
  const command = { kind, id: row.id, version, if_version: options.ifVersion, ...mode }
  return {
    objects: [{ kind, id, name: id, owner, count: 1, bytes, action: mode.trash ? 'trash' : 'delete' }],
    dependants: dependantViews(actor, state, dependantsOfResource(state, row, version), target),
    fingerprint: row.created_at,
    released: () => ({
      items: [],
      uploads: uploadsOf({ refs: refs.filter((ref) => !others.includes(ref)), owner }),
    }),
    apply: () => proposeDeletion(cluster, actor, { type: 'resource.delete_version', ...command }),
  }
}

/**
 * Returns the fields of a deletion command. Throws ProblemError
 * `forbidden` if the actor bypasses a trash that they could not empty.
 */
export function modeOf(
  actor: Actor,
  row: ResourceRow,
  isRestorable: boolean,
  { force, permanent }: DeletionOptions,
) {
  const isInCharge = mayForce(actor, resourceTarget(row))
  if (permanent && isRestorable && !isInCharge)
    throw new ProblemError(
      'forbidden',
      `Permission denied: only its owner or an admin can permanently delete the ${row.kind} ${row.id}.`,
      {
        hint: 'Leave out `--permanent` to move it to the trash.',
      },
    )
  return { force: !!force && isInCharge, trash: isRestorable && !permanent }
}

/** Returns the IDs of the new trash entries. */
export async function proposeDeletion(cluster: Cluster, actor: Actor, command: Command): Promise<string[]> {
  const result = (await cluster.propose(command, actor)) as { trash?: string[] } | null
  return result?.trash ?? []
}

export const itemsOfResource = (state: State, { kind, id }: ResourceRow) =>
  kind === 'model' || kind === 'volume'
    ? [...replicatedContent[kind].items(state)].filter((item) => item.id === id)
    : []

const uploadsOf = ({ refs, owner }: Pick<TrashRow, 'refs' | 'owner'>) =>
  uploadsAmong(refs).map((sha256) => ({ sha256, owner }))

/** The jobs that mount a dataset end with it, and so do their references to its uploads. */
const mountedUploads = (state: State, row: ResourceRow, uploads: readonly string[]) =>
  dependantsOfResource(state, row)
    .workloads.filter(({ owner }) => owner === row.owner)
    .flatMap(({ owner, spec }) =>
      uploads.filter((one) => dataUploadsOf(spec).includes(one)).map((sha256) => ({ sha256, owner })),
    )

/** Returns the size of a volume's directory. On shared storage, it takes no space on any node. */
function workingCopyOf({ nodes }: State, entry: Pick<TrashRow, 'kind' | 'owner' | 'content'>) {
  if (entry.kind !== 'volume') return []
  const { node, bytes } = (entry.content as VolumeRow).status
  const quota = volumeTeam(entry.content as VolumeRow) ? 0 : unsyncedBytesOf(entry)
  return [{ owner: entry.owner, bytes: nodes.has(node ?? '') ? bytes : 0, quota }]
}

/** Each purged entry has an event, and one command can have at most 1,000. */
const entriesPerCommand = 200

/** Returns the handler for trash entries whose content is a resource. */
export const resourceTrash = (cluster: Cluster): TrashHandler => ({
  async restore(actor, entry, request) {
    const { kind } = entry.content as ResourceRow
    const id = restoredId(actor, entry, request)
    await cluster.propose({ type: 'resource.restore', kind, id, entry: entry.id }, actor)
    return { kind, id, name: id }
  },
  released: (entries) => ({
    items: entries.flatMap(itemsOfTrash),
    uploads: entries.flatMap(uploadsOf),
    unsaved: entries.flatMap((entry) => workingCopyOf(cluster.state(), entry)),
  }),
  async purge(actor, entries) {
    const ids = entries.map(({ id }) => id)
    for (let at = 0; at < ids.length; at += entriesPerCommand)
      await cluster.propose({ type: 'trash.purge', ids: ids.slice(at, at + entriesPerCommand) }, actor)
  },
})

/** Returns the ID under which a resource is restored. Throws ProblemError `invalid_request` or `forbidden`. */
export function restoredId(actor: Actor, { content, owner }: TrashRow, { name }: RestoreRequest): string {
  if (name === undefined) return (content as ResourceRow).id
  const id = `${owner}/${name}`
  if (!refPattern.test(id))
    throw invalidField('/name', 'expected at most 63 letters, digits, ".", "_" or "-"')
  // A team admin could otherwise take a name that the owner's scripts use for private work.
  if (userOf(actor) !== owner && !permits(actor, 'user:admin'))
    throw new ProblemError(
      'forbidden',
      `Permission denied: only ${owner} or a cluster admin can choose another name.`,
    )
  return id
}
