import { z } from 'zod'
import { AllowedMount, ContainerPolicy } from '../../cluster/policy.ts'
import { Retention, RetentionInput, RetentionPreview } from '../../cluster/retention.ts'
import { consistency, type Route } from '../route.ts'

export const policyRoutes = {
  'policy.get': { method: 'GET', path: '/policy', summary: 'Get the container policy, which controls access to the host', access: 'policy:read', query: z.object(consistency), status: 200, reply: ContainerPolicy, problems: [] },
  'policy.set': { method: 'PUT', path: '/policy', summary: 'Replace the container policy; anything not listed is denied', access: 'policy:admin', body: ContainerPolicy, status: 200, reply: ContainerPolicy, problems: ['outcome_unknown'] },
  'retention.get': { method: 'GET', path: '/retention', summary: 'Get the retention rules for logs, outputs, metrics and run artifacts', access: 'policy:read', query: z.object(consistency), status: 200, reply: Retention, problems: [] },
  'retention.set': { method: 'PATCH', path: '/retention', summary: 'Change the retention rules; data that exceeds them is deleted permanently', access: 'policy:admin', body: RetentionInput, status: 200, reply: Retention, problems: ['outcome_unknown'] },
  'retention.preview': { method: 'POST', path: '/retention/preview', summary: 'List the data that would be deleted after a change of the retention rules', access: 'policy:admin', body: RetentionInput, status: 200, reply: RetentionPreview, problems: ['busy'] },
  'mounts.list': { method: 'GET', path: '/mounts', summary: 'List the host directories that you can mount, and the nodes that have them', access: 'policy:read', query: z.object(consistency), status: 200, reply: z.object({ items: z.array(AllowedMount) }), problems: [] },
} as const satisfies Record<string, Route> // prettier-ignore
