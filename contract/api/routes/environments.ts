import { z } from 'zod'
import { EnvironmentDefaults, EnvironmentSelection } from '../../kinds/environment.ts'
import { consistency, type Route } from '../route.ts'

/** The routes that environments have besides those of every kind. */
export const environmentRoutes = {
  'environmentDefaults.get': { method: 'GET', path: '/environment-defaults', summary: "Get your default environment and the cluster's", access: 'environment:read', query: z.object(consistency), status: 200, reply: EnvironmentDefaults, problems: [] },
  'environmentDefaults.set_user': { method: 'PUT', path: '/environment-defaults/user', summary: 'Set your default environment', access: 'environment:create', body: EnvironmentSelection, status: 200, reply: EnvironmentDefaults, problems: ['not_found', 'outcome_unknown'] },
  'environmentDefaults.set_cluster': { method: 'PUT', path: '/environment-defaults/cluster', summary: "Set the cluster's default environment, and make it visible to all users", access: 'cluster:admin', body: EnvironmentSelection, status: 200, reply: EnvironmentDefaults, problems: ['not_found', 'outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
