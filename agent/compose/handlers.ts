import type { Handlers } from '../api/handlers.ts'
import type { GatewayListener } from '../gateway/listener.ts'
import { deletionHandlers } from '../http/deletion-handlers.ts'
import { doctorHandlers } from '../kinds/doctor/handlers.ts'
import { gatewayHandlers } from '../http/gateway-handlers.ts'
import { coreHandlers } from '../http/handlers.ts'
import { resourceHandlers } from '../http/resource-handlers.ts'
import { computeHandlers } from '../kinds/compute/handlers.ts'
import { datasetHandlers } from '../kinds/dataset/handlers.ts'
import { endpointHandlers } from '../kinds/endpoint/handlers.ts'
import { environmentHandlers } from '../kinds/environment/handlers.ts'
import { flowHandlers } from '../kinds/flow/handlers.ts'
import { mirrorHandlers } from '../kinds/mirror/handlers.ts'
import { modelHandlers } from '../kinds/model/handlers.ts'
import { notebookHandlers } from '../kinds/notebook/handlers.ts'
import { notificationHandlers } from '../kinds/notification/handlers.ts'
import { storageHandlers } from '../kinds/storage/handlers.ts'
import { templateHandlers } from '../kinds/template/handlers.ts'
import { volumeHandlers } from '../kinds/volume/handlers.ts'
import type { Services } from './services.ts'
import { handoverHandlers } from '../kinds/handover/handlers.ts'

/** Returns a handler for every route. The compiler reports a route that has none. */
export const createHandlers = (services: Services, gateway: GatewayListener): Handlers => ({
  ...coreHandlers(services),
  'config.get': ({ actor, query }) => services.config.get(actor, query),
  'config.set': ({ actor, params, body }) => services.config.set(actor, params.setting, body.value),
  ...deletionHandlers(services.deletions, services.trash),
  ...doctorHandlers(services.doctor),
  ...gatewayHandlers(services, gateway),
  ...resourceHandlers(services.resources),
  ...computeHandlers(services.computes),
  ...datasetHandlers(services.datasets),
  ...endpointHandlers(services.endpoints, services.servingRuntimes, services.usage),
  ...environmentHandlers(services.builds, services.environmentDefaults),
  ...flowHandlers(services.flows),
  ...handoverHandlers(services.handovers, services.offers),
  ...mirrorHandlers(services.mirror),
  ...modelHandlers(services.models, services.hubImports),
  ...notebookHandlers(
    services.notebooks,
    services.sessions,
    services.workspace,
    services.tensorBoards,
    services.eventFiles,
    services.conflictRestores,
  ),
  ...notificationHandlers(services.notifications),
  ...storageHandlers(services.storageLogins, services.outputLocation),
  ...templateHandlers(services.templates),
  ...volumeHandlers(services.volumes),
})
