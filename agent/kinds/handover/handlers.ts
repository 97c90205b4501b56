import type { handoverRoutes } from '../../../contract/api/routes/handover.ts'
import type { Handlers } from '../../api/handlers.ts'
import type { OfferService } from './offers.ts'
import type { HandoverService } from './service.ts'

export const handoverHandlers = (
  handovers: HandoverService,
  offers: OfferService,
): Pick<Handlers, keyof typeof handoverRoutes> => ({
  'handovers.create': ({ actor, body }) => handovers.create(actor, body),
  'projects.offer': ({ actor, params, body }) => offers.make(actor, params.project, body),
  'projects.cancel_offer': ({ actor, params }) => offers.cancel(actor, params.project),
  'projects.accept_offer': ({ actor, params, body }) => offers.accept(actor, params.project, body),
})
