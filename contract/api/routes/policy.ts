import { z } from 'zod'
import { AllowedMount, ContainerPolicy } from '../../cluster/policy.ts'
import { consistency, type Route } from '../route.ts'

export const policyRoutes = {
  'policy.get': { method: 'GET', path: '/policy', summary: 'Get the container policy, which controls access to the host', access: 'policy:read', query: z.object(consistency), status: 200, reply: ContainerPolicy, problems: [] },
  'policy.set': { method: 'PUT', path: '/policy', summary: 'Replace the container policy; anything not listed is denied', access: 'policy:admin', body: ContainerPolicy, status: 200, reply: ContainerPolicy, problems: ['outcome_unknown'] },
  'mounts.list': { method: 'GET', path: '/mounts', summary: 'List the host directories that you can mount, and the nodes that have them', access: 'policy:read', query: z.object(consistency), status: 200, reply: z.object({ items: z.array(AllowedMount) }), problems: [] },
} as const satisfies Record<string, Route> // prettier-ignore
