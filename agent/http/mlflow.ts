import type { FastifyInstance, RouteOptions } from 'fastify'
import { limits, type Route } from '../../contract/index.ts'
import { joinToken } from '../../contract/serving/task-key.ts'
import { attachment } from '../api/handlers.ts'
import type { CoreServices } from '../api/index.ts'
import type { Download } from '../api/tree-files.ts'
import { withOrigin } from '../cluster-interface/origin.ts'
import { downloadRoute } from '../compat/mlflow/artifacts.ts'
import { mlflowRoutes, mlflowVersion } from '../compat/mlflow/index.ts'
import type { MlflowRoute, MlflowServices } from '../compat/mlflow/route.ts'
import { sendFile } from './files.ts'
import { basicPasswordOf, credentialOf } from './login-cookie.ts'
import { type MountOptions, streamBodies } from './mount.ts'
import { keepMlflowWaiting } from './pace.ts'

const serverInfo = {
  store_type: 'SqlStore',
  workspaces_enabled: false,
  multipart_uploads_enabled: false,
  multipart_downloads_enabled: false,
}
/** Clients compare this exact message before they fall back to a single upload. */
const noMultipart = {
  error_code: 'NOT_IMPLEMENTED',
  message: 'Multipart upload is not supported for the current artifact repository',
}
const noRoute = {
  error_code: 'ENDPOINT_NOT_FOUND',
  message:
    'This cluster supports the runs, artifacts and models of MLflow, but not traces, prompts or its other APIs.',
}

const tokenEndPattern = /^\/mlflow\/~([\w-]+)/

/** Removes the part of a token that `mlflowVariables` puts into the address, so that no route or log sees it. */
export const withoutTokenEnd = (url: string): string => url.replace(tokenEndPattern, '/mlflow')

/** Serves MLflow's REST API. Other paths below the prefix open the console. */
export async function mountMlflow(
  app: FastifyInstance,
  services: CoreServices & { mlflow: MlflowServices },
  admit: MountOptions['admit'],
): Promise<void> {
  app.addHook('onRequest', async (request, reply) => {
    reply.header('cache-control', 'no-store')
    const { headers, originalUrl } = request
    const key = basicPasswordOf(headers) ?? /^Bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1]
    const [, end = ''] = tokenEndPattern.exec(originalUrl) ?? []
    if (key !== undefined) headers.authorization = `Bearer ${joinToken(key, end)}`
  })
  app.addHook('onRequest', admit)
  app.get('/health', async () => 'OK')
  app.get('/version', async () => mlflowVersion)
  app.get('/api/3.0/mlflow/server-info', async () => serverInfo)
  const routes = Object.entries(mlflowRoutes).map(([key, route]) => fastifyRoute(services, key, route))
  for (const route of routes) if (route.method !== 'PUT') app.route(route)
  await app.register(async (unparsed) => {
    streamBodies(unparsed)
    for (const route of routes) if (route.method === 'PUT') unparsed.route(route)
    unparsed.post('/api/2.0/mlflow-artifacts/mpu/*', (_, reply) => reply.status(501).send(noMultipart))
    for (const url of ['/api/*', '/ajax-api/*', '/v1/*'])
      unparsed.all(url, (_, reply) => reply.status(404).send(noRoute))
  })
}

function fastifyRoute(
  { account, mlflow }: CoreServices & { mlflow: MlflowServices },
  key: string,
  target: MlflowRoute,
): RouteOptions {
  const [method, path] = key.split(' ') as [Route['method'], string]
  const url = `/api/2.0/${path}`
  const route = {
    path: `/mlflow${url}`,
    access: target.access,
    ...(method === 'PUT' && { upload: 'bytes' as const }),
    ...(target === downloadRoute && { stream: 'bytes' as const }),
  }
  return {
    method,
    url,
    config: { route },
    bodyLimit: limits.bodyBytes,
    async handler(request, reply) {
      const origin = { address: request.ip, request: request.id }
      // The token may have been revoked while the request waited for its turn.
      const actor = (request.actor = await account.actorOf(credentialOf(request)?.token ?? ''))
      if (route.upload) keepMlflowWaiting(request, reply)
      const json = !route.upload && typeof request.body === 'object' ? request.body : null
      const fields = { ...(request.query as object), ...json, ...(request.params as object) }
      const answer = await withOrigin(origin, () =>
        target.handle(fields, { ...mlflow, actor, body: request.raw }),
      )
      return route.stream ? sendFile(request, reply, attachment(answer as Download)) : (answer ?? {})
    },
  }
}
