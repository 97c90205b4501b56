import { attachment, type Handlers } from '../../api/handlers.ts'
import type { HubImports } from './hub/imports.ts'
import type { ModelService } from './service.ts'

export const modelHandlers = (models: ModelService, hubImports: HubImports) =>
  ({
    'models.versions': ({ actor, params, query }) => models.versions(actor, params.model, query.consistency),
    'models.register': ({ actor, params, body, idempotencyKey }) =>
      models.register(actor, params.model, body, idempotencyKey),
    'models.import': ({ actor, params, body }) => hubImports.import(actor, params.model, body),
    'models.version': ({ actor, params, query }) => models.version(actor, params, query.consistency),
    'models.edit_version': ({ actor, params, body }) => models.edit(actor, params, body),
    'models.delete_version': ({ actor, params }) => models.delete(actor, params),
    'models.files': ({ actor, params, query }) => models.files(actor, params, query),
    'models.download': async ({ actor, params, query }) =>
      attachment(await models.download(actor, params, query.path)),
    'models.dependants': ({ actor, params, query }) => models.dependants(actor, params.model, query.alias),
    'models.set_alias': ({ actor, params, body }) =>
      models.setAlias(actor, params.model, params.alias, body.version),
    'models.delete_alias': async ({ actor, params }) =>
      void (await models.alias(actor, params.model, params.alias, null)),
  }) satisfies Partial<Handlers>
