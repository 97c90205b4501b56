import type { Handlers } from '../../api/handlers.ts'
import type { ComputeService } from './service.ts'

export const computeHandlers = (computes: ComputeService) =>
  ({
    'computeDefault.get': ({ actor }) => computes.getDefault(actor),
    'computeDefault.set': ({ actor, body }) => computes.setDefault(actor, body.cluster),
    'computes.check': ({ actor, params }) => computes.check(actor, params.compute),
  }) satisfies Partial<Handlers>
