// The REST API of Apache Submarine 0.8. docs/reference/compatibility.md lists the differences.
import type { Node } from '../../../contract/index.ts'
import { environmentRoutes, templateRoutes } from './documents.ts'
import { experimentRoutes } from './experiments.ts'
import { modelRoutes } from './models.ts'
import { notebookRoutes } from './notebooks.ts'
import { type Context, firstPage, Ref, route, strong, type SubmarineRoute } from './route.ts'
import { trackingRoutes } from './tracking.ts'

const constant = (result: unknown) => route('self:read', {}, () => result)
const pings = ['experiment', 'notebook', 'registered-model', 'model-version', 'serve'].map(
  (group) => [`GET /v1/${group}/ping`, constant('Pong')] as const,
)

const nodes = async ({ services, actor }: Context) => (await services.nodes.list(actor, firstPage)).items

/** CPUs are in hundredths, and memory is in bytes. */
const nodeView = ({ name, address, liveness, allocatable, allocated }: Node) => ({
  NODE_NAME: name,
  properties: {
    STATUS: liveness === 'ready' ? 'ONLINE' : 'OFFLINE',
    SERVER_HOST: address.replace(/:\d+$/, ''),
    SERVER_PORT: Number(address.split(':').at(-1)),
    CPU_CAPACITY: Math.round((allocatable?.cpu ?? 0) * 100),
    CPU_USED: Math.round(allocated.cpu * 100),
    MEMORY_CAPACITY: allocatable?.memory ?? 0,
    MEMORY_USED: allocated.memory,
    GPU_CAPACITY: allocatable?.gpu ?? 0,
    GPU_USED: allocated.gpu,
  },
})

/** The key is the method, and the path below /api. Every route needs a login. */
export const submarineRoutes: Readonly<Record<string, SubmarineRoute>> = {
  ...experimentRoutes,
  ...environmentRoutes,
  ...templateRoutes,
  ...notebookRoutes,
  ...modelRoutes,
  ...trackingRoutes,
  ...Object.fromEntries(pings),
  'GET /v1/experiment/tensorboard': constant({ available: false, url: null }),
  'GET /v1/experiment/mlflow': constant({ available: true, url: '/mlflow/' }),
  'GET /v1/cluster/address': route('node:read', {}, async (_, context) =>
    (await nodes(context)).map(({ address }) => address),
  ),
  'GET /v1/cluster/nodes': route('node:read', {}, async (_, context) => (await nodes(context)).map(nodeView)),
  'GET /v1/cluster/node/:node/:interpreter': route(
    'node:read',
    { node: Ref },
    async ({ node }, { services, actor }) => [nodeView(await services.nodes.get(actor, node, strong))],
  ),
}
