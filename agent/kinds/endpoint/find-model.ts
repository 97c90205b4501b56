import { missingData } from '../../../contract/cluster/backup.ts'
import { type Actor, permits, ProblemError } from '../../../contract/index.ts'
import { type ModelSource, modelTarget } from '../../../contract/kinds/model.ts'
import { HubSource, parseHubSource } from '../../../contract/serving/hub.ts'
import { authorizeOwn } from '../../api/access/authorize.ts'
import { findResource } from '../../api/resources.ts'
import {
  allModels,
  mayReadModel,
  readableVersion,
  type ResolvedModel,
  resolveModel,
} from '../../state/resources/models.ts'
import { resourceTarget } from '../../state/core/references.ts'
import type { State } from '../../state/state.ts'
import { userActorOf } from '../../state/users/user-ids.ts'
import type { ModelDirectory } from '../model/inspect/directory.ts'
import { refusal } from './refusal.ts'

/** Returns a model version that both the actor and the endpoint's owner may read. */
export function findModel(actor: Actor, state: State, owner: string, ref: string): ResolvedModel {
  const [name = '', selector] = ref.split('@')
  authorizeOwn(actor, 'model:read')
  const row = findResource(actor, state, 'model', name)
  const user = userActorOf(state, owner)
  if (!user || !permits(user, 'model:read', resourceTarget(row)))
    throw new ProblemError('forbidden', `Model ${row.id} is not shared with the endpoint's owner, ${owner}.`)
  const found = resolveModel(state, ref.replace(name, row.id))
  if (readableVersion(state, owner, ref.replace(name, row.id))?.tree.holders.length === 0)
    throw missingData(`Model ${ref}`, 'Register its files again.')
  if (found) return found
  throw new ProblemError(
    'not_found',
    selector ? `Model ${row.id} has no version or alias ${selector}.` : `Model ${row.id} has no versions.`,
    { hint: `Run \`submarine model versions ${row.id}\` to see its versions and aliases.` },
  )
}

/**
 * Returns the model that an adapter or checkpoint was trained from: one that its experiment mounted, one on that host
 * path, or an import of the hub's repository.
 * Throws ProblemError `invalid_spec`, which names the hf:// source if an import would help.
 */
export function findBase(
  actor: Actor,
  state: State,
  owner: string,
  model: ResolvedModel,
  { base, adapter }: ModelDirectory,
): ResolvedModel {
  const origin = readableVersion(state, owner, `${model.id}@${model.version}`)?.source
  const mounted = origin?.kind === 'experiment' ? origin.models : []
  const source = HubSource.safeParse(`hf://${base}`).data
  const ref = source
    ? trustedVersion(actor, state, owner, (from) => isImportOf(source, from))
    : (mounted.find((one) => modelTarget(one) === base.replace(/\/$/, '')) ??
      trustedVersion(
        actor,
        state,
        owner,
        (from) => from.kind === 'host' && from.path === base.replace(/\/$/, ''),
      ) ??
      (mounted.length === 1 && !base ? mounted[0] : undefined))
  if (ref) return findModel(actor, state, owner, ref)
  const need = adapter ? 'is an adapter' : 'has no tokenizer or processor'
  const problem = source
    ? `its base model ${source} is not in the registry`
    : base
      ? `its base model was the local directory ${base}`
      : 'it does not name its base model'
  throw refusal(
    '/base_model',
    `${model.id} ${need}, and ${problem}`,
    source
      ? `Import it with \`submarine model register NAME --from ${source}\`, or use --base-model.`
      : 'Add --base-model with the model that you trained from: a registered model, hf://ORG/REPO or ./DIRECTORY. Register a directory on the nodes with `submarine model register NAME --host-path PATH`.',
  )
}

function isImportOf(source: string, from: ModelSource): boolean {
  const { repository, revision, pattern } = parseHubSource(source)
  return (
    from.kind === 'hub' &&
    from.repository.toLowerCase() === repository.toLowerCase() &&
    (from.path ?? '') === pattern &&
    (revision === 'main' || from.commit === revision)
  )
}

/** Another member's model is never chosen, because they could change or withdraw it. */
function trustedVersion(
  actor: Actor,
  state: State,
  owner: string,
  matches: (source: ModelSource) => boolean,
): string | undefined {
  const isTrusted = (user: string) => user === owner || userActorOf(state, user)?.role === 'admin'
  return allModels(state)
    .filter((row) => isTrusted(row.owner) && mayReadModel(state, owner, row))
    .filter((row) => permits(actor, 'model:read', resourceTarget(row)))
    .sort((a, b) => Number(b.owner === owner) - Number(a.owner === owner))
    .flatMap(({ id, status }) => {
      const found = status.versions.findLast(
        ({ source: from, created_by, tree }) =>
          matches(from) && isTrusted(created_by) && tree.holders.length > 0,
      )
      return found ? [`${id}@${found.version}`] : []
    })[0]
}
