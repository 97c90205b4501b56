import { HandoverPlan, HandoverRequest, OfferAcceptance, OfferRequest } from '../../data/handover.ts'
import type { Route } from '../route.ts'

const problems = ['not_found', 'already_exists', 'conflict', 'precondition_failed', 'storage_quota_exceeded', 'limit_exceeded', 'busy'] as const // prettier-ignore

export const handoverRoutes = {
  'handovers.create': { method: 'POST', path: '/handovers', summary: 'Plan or carry out the handover of work to another user or team', access: 'user:admin', body: HandoverRequest, status: 200, reply: HandoverPlan, problems },
  'projects.offer': { method: 'PUT', path: '/projects/{project}/offer', summary: 'Plan or make an offer of your project, with your jobs in it, to another user', access: 'project:share', body: OfferRequest, status: 200, reply: HandoverPlan, problems: ['not_found', 'conflict', 'precondition_failed', 'unsupported'] },
  'projects.cancel_offer': { method: 'DELETE', path: '/projects/{project}/offer', summary: 'Withdraw or decline the offer of a project', access: 'project:share', status: 204, problems: ['not_found'] },
  'projects.accept_offer': { method: 'POST', path: '/projects/{project}/offer/accept', summary: 'Plan or carry out the handover of a project that is offered to you', access: 'project:create', body: OfferAcceptance, status: 200, reply: HandoverPlan, problems },
} as const satisfies Record<string, Route> // prettier-ignore
