import type { Dependant } from '../../../contract/data/deletion.ts'
import { type Actor, ProblemError } from '../../../contract/index.ts'
import { splitModelRef } from '../../../contract/kinds/model.ts'
import { dependantViews, mayForce, rollbackViews } from '../../api/deletion/dependants.ts'
import type { DeletionOptions, PlannedDeletion, TrashHandler } from '../../api/deletion/plan.ts'
import {
  itemsOfResource,
  modeOf,
  proposeDeletion,
  resourceTrash,
  restoredId,
} from '../../api/deletion/resources.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { dependantsOfResource } from '../../state/deletion/dependants.ts'
import { aliasesOf, type ModelRow, type StoredVersion } from '../../state/resources/models.ts'
import { resourceTarget } from '../../state/core/references.ts'

/** An alias blocks the deletion of its version, unless `withAliases` is set, as MLflow's clients expect. */
export type VersionDeletionOptions = DeletionOptions & { readonly withAliases?: boolean }

/** Splits `MODEL@VERSION`. Throws ProblemError `invalid_request` for a bare name, which elsewhere means the latest version. */
export function namedVersion(ref: string): ReturnType<typeof splitModelRef> {
  if (ref.includes('@')) return splitModelRef(ref)
  throw new ProblemError(
    'invalid_request',
    `Nothing was deleted, because ${ref.slice(0, 200)} names no version.`,
    {
      hint: 'Use MODEL@VERSION, or the kind `model` to delete all versions.',
    },
  )
}

/** Plans the deletion of a version of a model that the actor may delete. */
export function planVersionDeletion(
  cluster: Cluster,
  actor: Actor,
  row: ModelRow,
  { version, tree, created_at }: StoredVersion,
  options: VersionDeletionOptions,
): PlannedDeletion {
  const state = cluster.state()
  const id = `${row.id}@${version}`
  const owner = row.owner
  const mode = modeOf(actor, row, true, options)
  const target = { name: `model ${id}`, access: resourceTarget(row) }
  const can_force = mayForce(actor, target.access)
  const aliases = aliasesOf(row, version).map((name): Dependant => ({
    target: target.name,
    reason: 'uses',
    kind: 'alias',
    name,
    owner,
    blocks: !options.withAliases,
    can_force,
  }))
  const with_aliases = !!options.withAliases || (!!options.force && can_force)
  return {
    objects: [
      {
        kind: 'model_version',
        id,
        name: id,
        owner,
        count: 1,
        bytes: tree.stored,
        action: mode.trash ? 'trash' : 'delete',
      },
    ],
    dependants: [
      ...aliases,
      ...dependantViews(actor, state, dependantsOfResource(state, row, version), target),
      ...rollbackViews(actor, state, row, target, version),
    ],
    fingerprint: created_at,
    released: () => ({
      items: itemsOfResource(state, row)
        .filter(({ sha256 }) => sha256 === tree.sha256)
        .slice(0, 1),
    }),
    apply: () =>
      proposeDeletion(cluster, actor, {
        type: 'model.delete_version',
        id: row.id,
        version,
        with_aliases,
        ...mode,
      }),
  }
}

export const modelVersionTrash = (cluster: Cluster): TrashHandler => ({
  ...resourceTrash(cluster),
  async restore(actor, entry, request) {
    const command = {
      type: 'model.restore_version',
      id: restoredId(actor, entry, request),
      entry: entry.id,
    } as const
    const model = await cluster.propose(command, actor)
    const id = model.id + entry.name.slice(entry.name.indexOf('@'))
    return { kind: 'model_version', id, name: id }
  },
})
