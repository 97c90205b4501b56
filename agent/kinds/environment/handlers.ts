import type { Handlers } from '../../api/handlers.ts'
import type { BuildService } from './builds.ts'
import type { createEnvironmentDefaults } from './service.ts'

export const environmentHandlers = (
  builds: BuildService,
  environmentDefaults: ReturnType<typeof createEnvironmentDefaults>,
) =>
  ({
    'environmentSettings.get': ({ actor, query }) => builds.settings(actor, query.consistency),
    'environmentSettings.set': ({ actor, body }) => builds.setSettings(actor, body),
    'environments.build': ({ actor, params }) => builds.build(actor, params.environment),
    'kernels.list': ({ actor, query }) => builds.list(actor, query.consistency),
    'environmentDefaults.get': ({ actor, query }) => environmentDefaults.get(actor, query),
    'environmentDefaults.set_user': ({ actor, body }) =>
      environmentDefaults.set(actor, 'user', body.environment),
    'environmentDefaults.set_cluster': ({ actor, body }) =>
      environmentDefaults.set(actor, 'cluster', body.environment),
  }) satisfies Partial<Handlers>
