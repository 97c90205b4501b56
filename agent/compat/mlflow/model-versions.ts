import { z } from 'zod'
import type { Lease } from '../../store/store.ts'
import { line } from '../../../contract/index.ts'
import { ModelAlias, ModelVersionFields, ModelVersionPatch } from '../../../contract/kinds/model.ts'
import { checkStored } from '../../kinds/model/host-path.ts'
import { existing } from '../../kinds/model/state.ts'
import { selectVersion, type VersionContent } from '../../state/resources/models.ts'
import { invalid } from './errors.ts'
import { integer, list, searchFields, Tag, Title, toRecord } from './fields.ts'
import { locate, type Location, Path, versionUri } from './locations.ts'
import { findModel, readableModels, Stage, versionView } from './registered-models.ts'
import { type Context, parse, route } from './route.ts'
import { search, searchRoute } from './search.ts'

const ref = { name: Title, version: integer() }
const aliasRef = { name: Title, alias: line(255) }
type Ref = { name: string; version: number }
const NewAlias = ModelAlias.refine((alias) => !/^v\d+$/i.test(alias), 'must not look like a version')

function get({ name, version }: Ref, context: Context) {
  const row = findModel(context, name)
  return { model_version: versionView(context.caller, row, existing(row, version)) }
}

async function edit(context: Context, { name, version }: Ref, patch: ModelVersionPatch): Promise<void> {
  const target = { model: findModel(context, name).id, version: String(version) }
  await context.models.edit(context.caller.user, target, parse(ModelVersionPatch, patch))
}

function locateSource(uri: string): Location {
  const [, run, path] = /^runs:\/+([\w-]+)(?:\/(.*))?$/.exec(uri) ?? /^models:\/(m-\w+)$/.exec(uri) ?? []
  if (run) return { run, path: parse(Path, path) }
  const [, model, version] = /^models:\/(.+)[/@]([\w.-]+)$/.exec(uri) ?? []
  return model && version ? { model, version, path: '' } : locate(uri.replace(/^mlflow-artifacts:\//, ''))
}

/** A version holds its own files, so its source must be in this cluster. */
async function contentOf(lease: Lease, context: Context, uri: string): Promise<VersionContent> {
  const at = locateSource(uri)
  if ('model' in at && at.path)
    throw invalid('A part of a version cannot be registered.', 'Leave out the path.')
  const { tree, source, recheckRun }: VersionContent =
    'run' in at
      ? await context.runFiles.asVersion(lease, context.actor, at.run, at.path)
      : checkStored(existing(findModel(context, at.model), at.version))
  return {
    tree,
    source: source.kind === 'run' ? { ...source, uri } : source,
    ...(recheckRun ? { recheckRun } : { reuses_tree: true }),
  }
}

export const modelVersionRoutes = {
  'GET mlflow/model-versions/get': route('model:read', ref, get),

  'GET mlflow/model-versions/get-download-uri': route('model:read', ref, ({ name, version }, context) => {
    const row = findModel(context, name)
    return { artifact_uri: versionUri(row.id, existing(row, version).version) }
  }),

  'POST mlflow/model-versions/create': route(
    'model:create',
    { name: Title, source: line(1200), description: z.string().optional(), tags: list(Tag, 100) },
    async ({ name, source, description, tags }, context) => {
      const { id } = findModel(context, name)
      const fields = parse(ModelVersionFields, { description, tags: toRecord(tags) })
      const { version } = await context.models.add(
        context.caller.user,
        id,
        (lease) => contentOf(lease, context, source),
        fields,
      )
      return get({ name, version }, context)
    },
  ),

  'PATCH mlflow/model-versions/update': route(
    'model:edit',
    { ...ref, description: z.string().default('') },
    async (input, context) => {
      await edit(context, input, { description: input.description })
      return get(input, context)
    },
  ),

  'POST mlflow/model-versions/transition-stage': route(
    'model:edit',
    { ...ref, stage: Stage, archive_existing_versions: z.boolean().default(false) },
    async ({ name, version, stage, archive_existing_versions: archives }, context) => {
      if (archives && ['None', 'Archived'].includes(stage))
        throw invalid(
          `The versions in stage ${stage} cannot be archived.`,
          'Leave out archive_existing_versions.',
        )
      await edit(context, { name, version }, { stage })
      for (const other of findModel(context, name).status.versions)
        if (archives && other.stage === stage && other.version !== version)
          await edit(context, { name, version: other.version }, { stage: 'Archived' })
      return get({ name, version }, context)
    },
  ),

  'POST mlflow/model-versions/set-tag': route('model:edit', { ...ref, ...Tag.shape }, (input, context) =>
    edit(context, input, { tags: { [input.key]: input.value } }),
  ),

  'DELETE mlflow/model-versions/delete-tag': route(
    'model:edit',
    { ...ref, key: line(250) },
    (input, context) => edit(context, input, { tags: { [input.key]: null } }),
  ),

  'DELETE mlflow/model-versions/delete': route('model:delete', ref, async ({ name, version }, context) => {
    const target = { model: findModel(context, name).id, version: String(version) }
    await context.models.delete(context.caller.user, target, { withAliases: true })
  }),

  'GET mlflow/model-versions/search': searchRoute('model:read', searchFields, (query, context) => {
    const { items, next_page_token } = search(
      readableModels(context).flatMap((row) =>
        row.status.versions.map((one) => versionView(context.caller, row, one)),
      ),
      query,
      {
        name: (one) => one.name,
        run_id: (one) => one.run_id,
        source_path: (one) => one.source,
        version_number: (one) => Number(one.version),
        creation_timestamp: (one) => one.creation_timestamp,
        last_updated_timestamp: (one) => one.last_updated_timestamp,
      },
      ['last_updated_timestamp DESC', 'name', 'version_number DESC'],
    )
    return { model_versions: items, next_page_token }
  }),

  'GET mlflow/registered-models/alias': route('model:read', aliasRef, ({ name, alias }, context) => {
    const found = selectVersion(findModel(context, name), alias)
    if (!found)
      throw invalid(`Alias ${alias} of model ${name} not found.`, 'Set it with set_registered_model_alias.')
    return get({ name, version: found.version }, context)
  }),

  'POST mlflow/registered-models/alias': route(
    'model:edit',
    { ...ref, alias: NewAlias },
    async ({ name, alias, version }, context) => {
      await context.models.alias(context.caller.user, findModel(context, name).id, alias, version)
    },
  ),

  'DELETE mlflow/registered-models/alias': route('model:edit', aliasRef, async ({ name, alias }, context) => {
    const { id, status } = findModel(context, name)
    if (Object.hasOwn(status.aliases, alias)) await context.models.alias(context.caller.user, id, alias, null)
  }),
}
