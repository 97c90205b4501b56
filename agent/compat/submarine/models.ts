// The model registry and serving. Apache Submarine's tags are our tag keys.
import { Readable } from 'node:stream'
import { z } from 'zod'
import { failedWith, ProblemError } from '../../../contract/index.ts'
import { refPattern } from '../../../contract/kinds/define.ts'
import {
  type Model,
  ModelRegistration,
  type ModelVersion,
  ModelVersionPatch,
} from '../../../contract/kinds/model.ts'
import { registeredModelRoutes } from '../mlflow/registered-models.ts'
import { parse } from '../mlflow/route.ts'
import {
  asJson,
  byId,
  type Context,
  firstPage,
  Integer,
  nameFor,
  optional,
  put,
  Ref,
  route,
  strong,
  Text,
  Texts,
} from './route.ts'

const versionRef = { name: Ref, version: Integer }
type VersionRef = { name: string; version: number }
const Description = z
  .string()
  .nullish()
  .transform((text) => text ?? undefined)
const described = { name: Ref, description: Description, tags: Texts }
const served = { modelName: Ref, modelVersion: Integer }
const outputPath = /^(?:s3:\/\/submarine\/)?experiment\/([^/]+)(?:\/(.+?))?\/?$/
const BaseDir = z.string().max(2000, { abort: true }).regex(outputPath, 'expected experiment/ID/PATH')
const datasetTag = 'submarine.dataset'

const toTags = (tags: string[] = []) => Object.fromEntries(tags.map((tag) => [tag, '']))
const toRef = ({ name, version }: VersionRef) => ({ model: name, version: String(version) })

const modelView = ({ actor }: Context, { id, card, tags, created_at, updated_at }: Model) => ({
  modelId: id,
  name: nameFor(actor, id),
  description: card,
  tags: Object.keys(tags),
  creationTime: created_at,
  lastUpdatedTime: updated_at,
})

function versionView({ actor }: Context, { model, version, description, source, ...one }: ModelVersion) {
  const { [datasetTag]: dataset = null, ...tags } = one.tags
  const id = `${model}@${version}`
  return {
    id,
    modelVersionId: id,
    name: nameFor(actor, model),
    version,
    description,
    dataset,
    tags: Object.keys(tags),
    currentStage: one.stage,
    creationTime: one.created_at,
    lastUpdatedTime: one.created_at,
    userId: one.created_by.replace(/^user:/, ''),
    experimentId: source.kind === 'experiment' ? source.experiment : null,
    modelType: one.format === 'torchscript' ? 'pytorch' : one.format,
  }
}

const getModel = ({ services, actor }: Context, name: string) =>
  services.resources('model').get(actor, name, strong)
const getVersion = ({ services, actor }: Context, ref: VersionRef) =>
  services.models.version(actor, toRef(ref), 'strong')

async function editModel(
  context: Context,
  name: string,
  change: { card?: string | undefined; tags?: object },
) {
  const { id, card, tags, resource_version } = await getModel(context, name)
  const fields = { card: change.card ?? card, tags: { ...tags, ...change.tags } }
  return modelView(context, await put(context, 'model', id, fields, resource_version))
}

const editVersion = async (context: Context, ref: VersionRef, patch: object) =>
  versionView(
    context,
    await context.services.models.edit(context.actor, toRef(ref), parse(ModelVersionPatch, asJson(patch))),
  )

/** Read access is enough to serve a model. Its stage then stays as it is. */
const markStage = (context: Context, { model: name, version }: ModelVersion, stage: string) =>
  editVersion(context, { name, version }, { stage }).catch((error: unknown) => {
    if (!failedWith(error, 'forbidden')) throw error
  })

const endpointOf = ({ actor }: Context, { model, version }: ModelVersion) =>
  `${nameFor(actor, model).replace('/', '.')}-v${version}`

export const modelRoutes = {
  'POST /v1/registered-model': route(
    'model:create',
    described,
    async ({ name, description, tags }, context) =>
      modelView(context, await put(context, 'model', name, { card: description, tags: toTags(tags) })),
  ),

  'GET /v1/registered-model': route('model:read', {}, async (_, context) =>
    (await context.services.resources('model').list(context.actor, firstPage)).items.map((one) =>
      modelView(context, one),
    ),
  ),

  'GET /v1/registered-model/:id': route('model:read', byId, async ({ id }, context) =>
    modelView(context, await getModel(context, id)),
  ),

  'PATCH /v1/registered-model/:id': route(
    'model:edit',
    { ...byId, name: optional(Ref.regex(refPattern)), description: Description },
    async ({ id, name, description }, context) => {
      const before = await getModel(context, id)
      const isRenamed = name && name !== before.name && name !== before.id
      if (isRenamed)
        await registeredModelRoutes['POST mlflow/registered-models/rename'].handle(
          { name: before.id, new_name: name },
          { ...context.services.mlflow, actor: context.actor, body: Readable.from([]) },
        )
      return editModel(context, isRenamed ? name : id, { card: description })
    },
  ),

  'DELETE /v1/registered-model/:id': route('model:delete', byId, async ({ id }, { services, actor }) => {
    const { items } = await services.models.versions(actor, id, 'strong')
    if (items.some(({ stage }) => stage === 'Production'))
      throw new ProblemError('conflict', `Model ${id} has a version in Production.`, {
        hint: 'Change its stage first.',
      })
    await services.resources('model').delete(actor, id)
  }),

  'POST /v1/registered-model/tag': route('model:edit', { name: Ref, tag: Ref }, ({ name, tag }, context) =>
    editModel(context, name, { tags: { [tag]: '' } }),
  ),

  'DELETE /v1/registered-model/tag': route('model:edit', { name: Ref, tag: Ref }, ({ name, tag }, context) =>
    editModel(context, name, { tags: { [tag]: undefined } }),
  ),

  'POST /v1/model-version': route(
    'model:create',
    { ...described, baseDir: BaseDir, dataset: Text },
    async ({ name, description, tags, baseDir, dataset }, context) => {
      const [, experiment, path] = outputPath.exec(baseDir) ?? []
      const fields = asJson({
        from: { experiment, path },
        description,
        tags: { ...toTags(tags), [datasetTag]: dataset },
      })
      return versionView(
        context,
        await context.services.models.register(context.actor, name, parse(ModelRegistration, fields)),
      )
    },
  ),

  'GET /v1/model-version/:name': route('model:read', { name: Ref }, async ({ name }, context) =>
    (await context.services.models.versions(context.actor, name, 'strong')).items
      .map((one) => versionView(context, one))
      .reverse(),
  ),

  'GET /v1/model-version/:name/:version': route('model:read', versionRef, async (ref, context) =>
    versionView(context, await getVersion(context, ref)),
  ),

  'DELETE /v1/model-version/:name/:version': route('model:delete', versionRef, (ref, { services, actor }) =>
    services.models.delete(actor, toRef(ref)),
  ),

  'PATCH /v1/model-version': route(
    'model:edit',
    { ...versionRef, description: Description, currentStage: Text, dataset: Text },
    ({ description, currentStage, dataset, ...ref }, context) =>
      editVersion(context, ref, { description, stage: currentStage, tags: { [datasetTag]: dataset } }),
  ),

  'POST /v1/model-version/tag': route('model:edit', { ...versionRef, tag: Ref }, (input, context) =>
    editVersion(context, input, { tags: { [input.tag]: '' } }),
  ),

  'DELETE /v1/model-version/tag': route('model:edit', { ...versionRef, tag: Ref }, (input, context) =>
    editVersion(context, input, { tags: { [input.tag]: null } }),
  ),

  'POST /v1/serve': route('endpoint:create', served, async (input, context) => {
    const found = await getVersion(context, { name: input.modelName, version: input.modelVersion })
    const gateway = await context.gatewayUrl()
    const { path } = await put(context, 'endpoint', endpointOf(context, found), {
      model: `${found.model}@${found.version}`,
    })
    await markStage(context, found, 'Production')
    return { url: gateway + path }
  }),

  'DELETE /v1/serve': route('endpoint:delete', served, async (input, context) => {
    const found = await getVersion(context, { name: input.modelName, version: input.modelVersion })
    const { endpoints } = context.services
    const { id, revisions } = await endpoints.get(context.actor, endpointOf(context, found), strong)
    if (revisions[0]?.model !== `${found.model}@${found.version}`)
      throw new ProblemError('conflict', `Endpoint ${id} serves another model.`, {
        hint: 'See `submarine endpoint list`.',
      })
    await endpoints.delete(context.actor, id)
    await markStage(context, found, 'None')
  }),
}
