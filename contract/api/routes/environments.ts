import { z } from 'zod'
import { KernelBuild } from '../../kernels/kernel.ts'
import { EnvironmentDefaults, EnvironmentSelection, EnvironmentSettings } from '../../kinds/environment.ts'
import { Reason } from '../reason.ts'
import { consistency, type Route } from '../route.ts'

const Builds = z.object({ items: z.array(KernelBuild) })

/** The routes that environments have besides those of every kind. */
export const environmentRoutes = {
  'environmentDefaults.get': { method: 'GET', path: '/environment-defaults', summary: "Get your default environment and the cluster's", access: 'environment:read', query: z.object(consistency), status: 200, reply: EnvironmentDefaults, problems: [] },
  'environmentDefaults.set_user': { method: 'PUT', path: '/environment-defaults/user', summary: 'Set your default environment', access: 'environment:create', body: EnvironmentSelection, status: 200, reply: EnvironmentDefaults, problems: ['not_found', 'outcome_unknown'] },
  'environmentDefaults.set_cluster': { method: 'PUT', path: '/environment-defaults/cluster', summary: "Set the cluster's default environment, and make it visible to all users", access: 'cluster:admin', body: EnvironmentSelection, status: 200, reply: EnvironmentDefaults, problems: ['not_found', 'outcome_unknown'] },
  'environmentSettings.get': { method: 'GET', path: '/environment-settings', summary: 'Get the package sources and the approved images', access: 'environment:read', query: z.object(consistency), status: 200, reply: EnvironmentSettings, problems: [] },
  'environmentSettings.set': { method: 'PUT', path: '/environment-settings', summary: 'Replace the package sources and the approved images', access: 'cluster:admin', body: EnvironmentSettings, status: 200, reply: EnvironmentSettings, problems: ['not_found', 'conflict', 'outcome_unknown'] },
  'environments.build': { method: 'POST', path: '/environments/{environment}/build', summary: "Build an environment's packages unless they are built; the list is empty if it has none", access: 'experiment:create', status: 200, reply: Builds.extend({ warnings: z.array(Reason).optional() }), problems: ['not_found', 'invalid_spec', 'never_fits', 'storage_quota_exceeded', 'outcome_unknown'] },
  'kernels.list': { method: 'GET', path: '/kernels', summary: 'List package builds, most recently used first', access: 'experiment:read', query: z.object(consistency), status: 200, reply: Builds, problems: [] },
} as const satisfies Record<string, Route> // prettier-ignore
