import { HandoverPlan, HandoverRequest } from '../../data/handover.ts'
import type { Route } from '../route.ts'

export const handoverRoutes = {
  'handovers.create': { method: 'POST', path: '/handovers', summary: 'Plan or carry out the handover of work to another user or team', access: 'user:admin', body: HandoverRequest, status: 200, reply: HandoverPlan, problems: ['not_found', 'already_exists', 'conflict', 'precondition_failed', 'storage_quota_exceeded', 'limit_exceeded', 'busy'] },
} as const satisfies Record<string, Route> // prettier-ignore
