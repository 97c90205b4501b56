import type { Handlers } from '../../api/handlers.ts'
import type { FlowService } from './service.ts'

export const flowHandlers = (flows: FlowService) =>
  ({
    'experiments.children': ({ actor, params, query }) =>
      flows.children(actor, params.experiment, query.consistency),
    'experiments.document': ({ actor, params, query }) =>
      flows.document(actor, params.experiment, query.consistency),
    'experiments.retry': ({ actor, params, body: { document, ...request }, idempotencyKey }) =>
      flows.retry(actor, params.experiment, document, request, idempotencyKey),
    'sweeps.sample': ({ actor, body }) => flows.sample(actor, body.trial),
    'templates.expand': ({ actor, params, body }) => flows.expand(actor, params.template, body),
  }) satisfies Partial<Handlers>
