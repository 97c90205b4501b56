import { ProblemError } from '../../../contract/index.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { endpointOf, type EndpointRow, movedModel, revisionOf } from '../../state/resources/endpoints.ts'
import { readableVersion, versionOf } from '../../state/resources/models.ts'
import type { Revision, State } from '../../state/state.ts'
import { userActorOf } from '../../state/users/user-ids.ts'
import { findModel } from './find-model.ts'
import { checkDelegatedModels } from './rules/revisions.ts'
import { fingerprintOf, inspectModel, type ServedModel } from './served-model.ts'
import { templateOf } from './template.ts'

/** An old revision has no estimate, and a hash of other fields, so its model is inspected again. */
async function currentFingerprint(
  { template, model, refused }: Revision,
  inspect: (model: NonNullable<Revision['model']>) => Promise<ServedModel>,
): Promise<string | undefined> {
  if (template.estimate || !template.fingerprint || !model || refused) return template.fingerprint
  try {
    return fingerprintOf({ ...(await inspect(model)), ...(template.base && { base: template.base }) })
  } catch (error) {
    // The new version must not fail because the old one has become unusable.
    if (error instanceof ProblemError && error.status < 500) return template.fingerprint
    throw error
  }
}

/** An adapter names its own base model, which is then found with the owner's access. */
function checkEditor(
  state: State,
  row: EndpointRow,
  { template }: Revision,
  { id, version, base }: ServedModel,
): void {
  if (!base || template.alias_by === row.owner) return
  checkDelegatedModels(state, row, [base.ref])
  // If it is unknown who chose the alias, the user who registered the adapter has named its base.
  const editor = template.alias_by ?? versionOf(state, `${id}@${version}`)?.created_by ?? ''
  if (base.ref !== template.base?.ref && !readableVersion(state, editor, base.ref))
    throw new ProblemError('forbidden', `${editor} chose this model, but cannot read its new base model.`, {
      hint: `Ask ${row.owner} to deploy it.`,
    })
}

/**
 * Deploys the version that an endpoint's alias now points to. The template stays, unless the version has another task,
 * size, architecture or base model. If it cannot be served, its revision fails, and the stable one keeps serving.
 */
export async function followAlias(deps: ServiceDeps, id: string): Promise<void> {
  const state = deps.cluster.state()
  const row = endpointOf(state, id)
  const [target, actor] = row ? [revisionOf(row, row.status.target), userActorOf(state, row.owner)] : []
  const moved = row && movedModel(state, row)
  if (!row || !moved || !target || !actor) return
  const { owner, team } = row
  const source = { ...target.template.source, model: row.spec.model }
  const inspect = async (one: { id: string; version: number }) =>
    inspectModel(deps, actor, owner, source, findModel(actor, state, owner, `${one.id}@${one.version}`))
  const resolve = async () => {
    const model = await inspect(moved)
    checkEditor(state, row, target, model)
    const isSame = fingerprintOf(model) === (await currentFingerprint(target, inspect))
    if (!isSame && target.template.runs_as)
      throw new ProblemError(
        'conflict',
        'This version needs other settings, and the endpoint was handed over.',
        {
          hint: `Ask ${owner} to deploy it.`,
        },
      )
    const template = isSame
      ? target.template
      : await templateOf(deps, actor, { id, owner, team, source, model })
    const { alias_by } = target.template
    return { template: { ...template, ...(alias_by && { alias_by }) }, file: model.file }
  }
  const outcome = await resolve().catch((error: unknown) => {
    if (!(error instanceof ProblemError) || error.status >= 500 || error.status === 429) throw error
    return {
      refused: `${error.errors?.[0]?.message ?? error.message.replace(/\.$/, '')}. ${error.hint}`.slice(
        0,
        800,
      ),
    }
  })
  const inspected = { from: target.revision, version: moved.version, ...outcome }
  await deps.cluster.propose({ type: 'endpoint.follow', id, inspected }, { kind: 'system' })
}
