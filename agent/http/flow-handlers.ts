import type { flowRoutes } from '../../contract/api/routes/flows.ts'
import type { Services } from '../api/index.ts'
import type { Handlers } from './call.ts'

export const flowHandlers = ({ flows, templates }: Services): Pick<Handlers, keyof typeof flowRoutes> => ({
  'experiments.children': ({ actor, params, query }) =>
    flows.children(actor, params.experiment, query.consistency),
  'experiments.document': ({ actor, params, query }) =>
    flows.document(actor, params.experiment, query.consistency),
  'experiments.retry': ({ actor, params, body }) => flows.retry(actor, params.experiment, body.document),
  'sweeps.sample': ({ actor, body }) => flows.sample(actor, body.trial),
  'templates.builtin': async ({ actor }) => templates.builtin(actor),
  'templates.expand': ({ actor, params, body }) => flows.expand(actor, params.template, body),
})
