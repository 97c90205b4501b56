import { z } from 'zod'
import { ArtifactPath } from '../../grammar/text.ts'
import { ModelAlias, ModelRegistration, ModelVersion, ModelVersionPatch } from '../../kinds/model.ts'
import { HubImport, HubProgress } from '../../serving/hub.ts'
import { entryFields } from '../../trees/entry.ts'
import { consistency, page, pageOf, type Route } from '../route.ts'
import { Dependant } from '../../data/deletion.ts'

const selection = { path: ArtifactPath.optional().describe('A file or directory. Default: the whole model.') }
const FilesQuery = z.object({
  ...page,
  ...selection,
  list: z
    .enum(['children', 'all'])
    .default('children')
    .describe('`all` includes the contents of subdirectories.'),
})
const ModelFile = z.object(entryFields).meta({ id: 'ModelFile' })

/** The routes that models have besides those of every kind. `{version}` is a number, an alias or `latest`. */
export const modelRoutes = {
  'models.versions': { method: 'GET', path: '/models/{model}/versions', summary: 'List the versions of a model, newest first', access: 'model:read', query: z.object(consistency), status: 200, reply: z.object({ items: z.array(ModelVersion) }), problems: ['not_found'] },
  'models.register': { method: 'POST', path: '/models/{model}/versions', summary: 'Add a version, and create the model if needed; an upload with the same files as the latest version returns that version', access: 'model:create', idempotent: true, body: ModelRegistration, status: 201, reply: ModelVersion, problems: ['not_found', 'conflict', 'too_large', 'storage_quota_exceeded', 'disk_low', 'busy', 'node_unreachable', 'idempotency_mismatch', 'outcome_unknown'] },
  'models.import': { method: 'POST', path: '/models/{model}/imports', summary: 'Add a version from the Hugging Face Hub; repeat the request until `version` is set, or the download is cancelled after 2 minutes', access: 'model:create', body: HubImport, status: 200, reply: HubProgress, problems: ['not_found', 'conflict', 'too_large', 'storage_quota_exceeded', 'disk_low', 'hub_failed', 'too_slow', 'busy', 'node_unreachable', 'outcome_unknown'] },
  'models.version': { method: 'GET', path: '/models/{model}/versions/{version}', summary: 'Get a version of a model by number, alias or `latest`', access: 'model:read', query: z.object(consistency), status: 200, reply: ModelVersion, problems: ['not_found'] },
  'models.edit_version': { method: 'PATCH', path: '/models/{model}/versions/{version}', summary: 'Update the description, tags or stage of a model version', access: 'model:edit', body: ModelVersionPatch, status: 200, reply: ModelVersion, problems: ['not_found', 'outcome_unknown'] },
  'models.delete_version': { method: 'DELETE', path: '/models/{model}/versions/{version}', summary: 'Delete a model version that has no alias and is not in use', access: 'model:delete', status: 204, problems: ['not_found', 'conflict', 'outcome_unknown'] },
  'models.files': { method: 'GET', path: '/models/{model}/versions/{version}/files', summary: 'List the files of a model version', access: 'model:read', query: FilesQuery, status: 200, reply: pageOf(ModelFile), problems: ['not_found', 'conflict', 'node_unreachable'] },
  'models.download': { method: 'GET', path: '/models/{model}/versions/{version}/download', summary: 'Download a file of a model version, or a directory as a tar file; supports Range requests', access: 'model:read', query: z.object(selection), status: 200, stream: 'bytes', problems: ['not_found', 'node_unreachable'] },
  'models.dependants': { method: 'GET', path: '/models/{model}/dependants', summary: 'List the endpoints and other work that use a model, or follow one of its aliases', access: 'model:read', query: z.object({ alias: ModelAlias.optional() }), status: 200, reply: z.object({ items: z.array(Dependant) }), problems: ['not_found'] },
  'models.set_alias': { method: 'PUT', path: '/models/{model}/aliases/{alias}', summary: 'Point an alias to a version of a model', access: 'model:edit', body: z.strictObject({ version: z.int().min(1) }), status: 200, reply: ModelVersion, problems: ['not_found', 'outcome_unknown'] },
  'models.delete_alias': { method: 'DELETE', path: '/models/{model}/aliases/{alias}', summary: 'Remove an alias of a model', access: 'model:edit', status: 204, problems: ['not_found', 'outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
