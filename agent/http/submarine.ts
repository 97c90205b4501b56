import type { TLSSocket } from 'node:tls'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { z } from 'zod'
import { isDocument } from '../../contract/flows/document.ts'
import { formatBytes, limits, LoginRequest } from '../../contract/index.ts'
import { withOrigin } from '../cluster-interface/origin.ts'
import { invalid } from '../compat/mlflow/errors.ts'
import { parse } from '../compat/mlflow/route.ts'
import { submarineRoutes } from '../compat/submarine/index.ts'
import { envelope, type SubmarineServices } from '../compat/submarine/route.ts'
import { type MountOptions, whoAsks } from './mount.ts'
import { YamlParser } from './yaml.ts'

const Login = z.object({ username: LoginRequest.shape.user, password: LoginRequest.shape.password })

/** Serves the REST API of Apache Submarine 0.8. */
export function mountSubmarine(
  app: FastifyInstance,
  services: SubmarineServices,
  { admit, handlers }: MountOptions,
): void {
  app.addHook('onRequest', admit)
  const yaml = new YamlParser()
  app.addContentTypeParser(
    'application/yaml',
    { parseAs: 'string' },
    (request: FastifyRequest, text: string) => readYaml(yaml, request, text),
  )

  const login = { path: '/api/auth/token', access: 'public', body: LoginRequest } as const
  app.post('/auth/token', { config: { route: login } }, (request, reply) =>
    answer(request, async () => {
      const { username: user, password } = parse(Login, request.body)
      // The audit log reads the account of a failed login from the request.
      const body = (request.body = { user, password })
      const anonymous = { actor: { kind: 'anonymous' }, credential: undefined } as const
      const { token } = await handlers['login.create']({ ...callOf(request, reply), ...anonymous, body })
      void reply.removeHeader('set-cookie')
      return token
    }),
  )

  for (const [key, target] of Object.entries(submarineRoutes)) {
    const [method = '', url = ''] = key.split(' ')
    const route = { path: `/api${url}`, access: target.access }
    const handler = (request: FastifyRequest, reply: FastifyReply) =>
      answer(request, async () => {
        // The token may have been revoked while the request waited for its turn.
        const call = { ...callOf(request, reply), ...(await whoAsks(services, route, request)) }
        const { query, body, params } = request
        const actor = (request.actor = call.actor)
        const gatewayUrl = async () => (await handlers['gateway.get'](call)).url
        return target.handle(
          { ...(query as object), ...(isDocument(body) && body), ...(params as object) },
          { services, cluster: services.mlflow.deps.cluster, actor, signal: call.signal, gatewayUrl },
        )
      })
    app.route({ method, url, config: { route }, bodyLimit: limits.bodyBytes, handler })
  }
}

const answer = async ({ ip, id }: FastifyRequest, work: () => Promise<unknown>) =>
  envelope(await withOrigin({ address: ip, request: id }, work))

function callOf(request: FastifyRequest, reply: FastifyReply) {
  const closed = new AbortController()
  reply.raw.once('close', () => closed.abort())
  if (reply.raw.destroyed) closed.abort()
  const { encrypted = false } = request.raw.socket as Partial<TLSSocket>
  return {
    request,
    reply,
    encrypted,
    signal: closed.signal,
    params: {},
    query: {},
    body: null,
    idempotencyKey: undefined,
  }
}

/** YAML is slow to parse, so it has a lower limit than JSON, and needs a login. */
async function readYaml(
  yaml: YamlParser,
  { routeOptions, actor }: FastifyRequest,
  text: string,
): Promise<unknown> {
  if (!actor || !routeOptions.url?.startsWith('/api/v1/') || Buffer.byteLength(text) > limits.v1YamlBytes)
    throw invalid(
      `YAML is accepted only below /api/v1, and up to ${formatBytes(limits.v1YamlBytes)}.`,
      'Send JSON.',
    )
  return yaml.parse(actor, text)
}
