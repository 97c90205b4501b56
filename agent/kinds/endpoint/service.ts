import { type Actor, formatBytes, jsonBytes, ProblemError } from '../../../contract/index.ts'
import {
  defaultSettings,
  Deployment,
  deploymentBytes,
  type Endpoint,
  type EndpointInput,
  EndpointPatch,
  type EndpointSettings,
} from '../../../contract/kinds/endpoint.ts'
import { authorize } from '../../api/access/authorize.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { type PutRequest, ResourceService } from '../../api/resources.ts'
import type { EndpointCommand } from './commands.ts'
import { type EndpointRow, revisionOf } from '../../state/resources/endpoints.ts'
import type { ResolvedModel } from '../../state/resources/models.ts'
import { findModel } from './find-model.ts'
import { checkDelegated, checkDelegatedModels, type Release } from './rules/revisions.ts'
import { followAlias } from './follow.ts'
import { inspectModel } from './served-model.ts'
import { templateOf } from './template.ts'
import { userOf } from '../../api/access/actors.ts'
import { notAdopted } from '../../state/resources/rules.ts'

/** A command that a user sends, without the endpoint's ID. */
type Change<C = EndpointCommand> = C extends { type: `endpoint.${'edit' | 'rollback' | 'restart'}` }
  ? Omit<C, 'id'>
  : never

/** Reads and writes endpoints. A PUT also resolves the model, runtime and image, and starts a rollout. */
export class EndpointService extends ResourceService<'endpoint'> {
  readonly #deps: ServiceDeps

  constructor(deps: ServiceDeps) {
    super(deps, 'endpoint')
    this.#deps = deps
  }

  async change(actor: Actor, ref: string, change: Change): Promise<Endpoint> {
    const { id } = await this.authorized(actor, ref, 'edit')
    await this.#deps.cluster.propose({ ...change, id }, actor)
    return this.written(actor, id)
  }

  /** Deploys the version that the endpoint's alias has moved to. */
  follow = (id: string): Promise<void> => followAlias(this.#deps, id)

  protected override async prepare(actor: Actor, { id, team, fields, before }: PutRequest<'endpoint'>) {
    const owner = before?.owner ?? userOf(actor)
    // The rule checks this too, but only after package builds have started in the owner's name.
    if (before?.handed_over_from && userOf(actor) !== owner) throw notAdopted(before)
    const requested = Deployment.parse(fields)
    if (jsonBytes(requested) > deploymentBytes)
      throw new ProblemError(
        'too_large',
        `An endpoint's spec is limited to ${formatBytes(deploymentBytes)}.`,
        {
          hint: 'Put large values in a file, and upload it with the code.',
        },
      )
    // The replicas run as the owner, and a token for endpoints alone must not be a way to run code.
    authorize(actor, 'experiment:create')
    if (before && !(actor.kind === 'user' && actor.name === owner))
      checkDelegated(requested, before.spec, owner)
    const found =
      requested.model === undefined
        ? undefined
        : findModel(actor, this.#deps.cluster.state(), owner, requested.model)
    const checkModel = (ref: string | undefined) => {
      if (ref && before && userOf(actor) !== owner)
        checkDelegatedModels(this.#deps.cluster.state(), before as EndpointRow, [ref])
    }
    checkModel(found && `${found.id}@${found.version}`)
    const model = found && (await inspectModel(this.#deps, actor, owner, requested, found))
    checkModel(model?.base?.ref)
    const source = {
      ...requested,
      ...(model && { model: `${model.id}@${selectorOf(requested, model)}` }),
      ...(requested.base_model && model?.base && { base_model: model.base.ref }),
    }
    const template = await templateOf(this.#deps, actor, { id, owner, team, source, model })
    const alias_by = aliasEditor(before as EndpointRow | undefined, userOf(actor), source)
    const data: Release = {
      template: { ...template, ...(alias_by && { alias_by }) },
      model: model ? { id: model.id, version: model.version, file: model.file } : null,
    }
    return { spec: { ...template.source, ...settingsOf(fields, before?.spec) }, data }
  }
}

/** Returns the user who has chosen the alias that a deployment follows. */
function aliasEditor(row: EndpointRow | undefined, user: string, { model }: Deployment): string | undefined {
  if (!model || /@\d+$/.test(model)) return undefined
  if (!row || user === row.owner) return user
  return model === row.spec.model ? revisionOf(row, row.status.target)?.template.alias_by : user
}

const selectorOf = (deployment: Deployment, { version }: ResolvedModel) =>
  deployment.model?.split('@')[1] ?? version

function settingsOf(fields: EndpointInput, before: EndpointSettings = defaultSettings): EndpointSettings {
  const from = (values: object) => EndpointPatch.strip().parse(values) as Partial<EndpointSettings>
  const all = { ...defaultSettings, ...from(before), stopped: false, canary_percent: 100, ...from(fields) }
  return { ...all, max_replicas: Math.max(all.max_replicas, all.min_replicas) }
}
