import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { z } from 'zod'
import {
  type Action,
  type Actor,
  fieldErrors,
  limits,
  line,
  ProblemError,
  type Route,
  type RouteId,
  routes,
} from '../../contract/index.ts'
import { withOrigin } from '../cluster-interface/origin.ts'
import type { CoreServices } from '../api/index.ts'
import { checkScope } from '../api/access/authorize.ts'
import { UserSlots } from '../api/access/user-slots.ts'
import { withConsistency } from './consistency.ts'
import { endWithLogin, sendEvents } from './events.ts'
import { sendFile } from './files.ts'
import type { Call, Credential, EventReply, FileReply, Handlers } from '../api/handlers.ts'
import { idempotencyKey } from './headers.ts'
import { credentialOf } from './login-cookie.ts'
import { closeSignal, widenWindow } from './pace.ts'
import { checkSessionRoute } from '../api/access/session-routes.ts'
import { markAuthenticated } from '../net/paced-connection.ts'

declare module 'fastify' {
  interface FastifyContextConfig {
    /** The response continues until either side disconnects. */
    isStream?: boolean
    /** Its entry in the contract's table. */
    route?: Pick<Route, 'path' | 'access' | 'body' | 'upload' | 'stream'>
    /** Replaces the `access` of a route that both reads and writes, once the caller is known. */
    accessFor?: ((actor: Actor) => Action) | undefined
  }
  interface FastifyRequest {
    /** The caller, once authenticated. */
    actor: Actor | null
  }
}

export interface MountOptions {
  readonly heartbeatMs: number
  readonly handlers: Handlers
  readonly admit: ReturnType<typeof admission>
}

/** Registers a Fastify route for every entry in the contract's route table. */
export async function mount(
  app: FastifyInstance,
  services: CoreServices,
  options: MountOptions,
): Promise<void> {
  const entries = Object.entries<Route>(routes)
  app.addHook('onRequest', options.admit)
  mountAll(
    app,
    entries.filter(([, route]) => !route.upload),
    services,
    options,
  )
  await app.register(async (uploads) => {
    streamBodies(uploads)
    mountAll(
      uploads,
      entries.filter(([, route]) => route.upload),
      services,
      options,
    )
  })
}

/** Leaves request bodies of every content type unread, for routes that take a file. */
export function streamBodies(app: FastifyInstance): void {
  app.removeAllContentTypeParsers()
  app.addContentTypeParser('*', (_request, payload, done) => done(null, payload))
}

function mountAll(
  app: FastifyInstance,
  entries: readonly (readonly [string, Route])[],
  services: CoreServices,
  options: MountOptions,
): void {
  for (const [id, route] of entries) {
    // Building the schemas of all routes would slow down every start.
    let read: ReturnType<typeof readerOf> | undefined
    app.route({
      method: route.method,
      url: route.path.replaceAll(/\{(\w+)\}/g, ':$1').replace(/\{\w+\*\}$/, '*'),
      config: { isStream: route.stream === 'events', route },
      bodyLimit: isOpen(route) ? limits.anonymousBodyBytes : limits.bodyBytes,
      exposeHeadRoute: route.method === 'GET' && route.stream !== 'events',
      handler: async (request, reply) => {
        // Read before anything is awaited: a closed HTTP/2 session has no socket to ask.
        const { encrypted = false } = request.raw.socket as { encrypted?: boolean }
        const { actor, credential } = await whoAsks(services, route, request)
        const abort = new AbortController()
        reply.raw.once('close', () => abort.abort())
        if (reply.raw.destroyed) abort.abort()
        read ??= readerOf(id as RouteId, route)
        const input = read(request)
        reply.status(route.status)
        request.actor = actor
        const call = { ...input, actor, credential, encrypted, signal: abort.signal, request, reply }
        const origin = { address: request.ip, request: request.id }
        const handle = options.handlers[id as RouteId] as (call: Call<RouteId>) => unknown
        const answer = await withConsistency(services, route, call, () =>
          withOrigin(origin, () => handle(call as unknown as Call<RouteId>)),
        )
        const stillAllowed = () => !credential || services.account.stillThere(credential.token) !== undefined
        if (route.stream === 'bytes') return sendFile(request, reply, answer as FileReply)
        if (route.stream !== 'events') return sendObject(request, reply, answer)
        return sendEvents(request, reply, answer as EventReply, { ...options, stillAllowed, abort })
      },
    })
  }
}

/**
 * Checks a request's token and its scope before the body is read, and holds the request to its user's limits until the
 * response has closed. A response that is never read therefore blocks only its own user. A download's token is checked
 * again every `recheckMs`.
 */
export function admission(services: CoreServices, recheckMs: number) {
  const requests = new UserSlots(
    limits.requestsPerUser,
    'requests in progress on one agent',
    limits.waitingRequestsPerUser,
  )
  const streams = new UserSlots(limits.streamsPerUser, 'streams and downloads open on one agent')
  return async (request: FastifyRequest, reply: FastifyReply): Promise<void> => {
    const { route, accessFor } = request.routeOptions.config
    if (!route || isOpen(route)) return
    const closed = closeSignal(reply)
    const { actor, credential } = await whoAsks(services, route, request)
    request.actor = actor
    markAuthenticated(request.raw.socket)
    const access = accessFor?.(actor) ?? route.access
    checkSessionRoute(actor, request.method, { path: route.path, access })
    if (request.headers['content-type'] && request.method !== 'GET') checkScope(actor, access as Action)
    if (route.stream === 'bytes' && credential)
      endWithLogin(reply, () => !!services.account.stillThere(credential.token), recheckMs)
    // Uploads have limits of their own.
    if (route.upload) return widenWindow(request.raw)
    const release = await (route.stream ? streams : requests).wait(actor, closed)
    if (closed.aborted || reply.raw.destroyed) release()
    else closed.addEventListener('abort', release, { once: true })
  }
}

const isOpen = ({ access }: Pick<Route, 'access'>) => access === 'public' || access === 'join token'

/** Public routes ignore credentials, so that a stale cookie does not block them. */
export async function whoAsks(
  { account }: CoreServices,
  route: Pick<Route, 'access'>,
  request: FastifyRequest,
): Promise<{ actor: Actor; credential: Credential | undefined }> {
  const credential = isOpen(route) ? undefined : credentialOf(request)
  if (credential) return { actor: await account.actorOf(credential.token), credential }
  if (!isOpen(route)) throw new ProblemError('unauthenticated')
  return { actor: { kind: 'anonymous' }, credential: undefined }
}

interface Input {
  readonly params: Record<string, unknown>
  readonly query: Record<string, unknown>
  readonly body: unknown
  readonly idempotencyKey: string | undefined
}

/** Reads parameters, query and body by the route's schemas; the service reads a spec itself. */
function readerOf(id: RouteId, route: Route): (request: FastifyRequest) => Input {
  const names = [...route.path.matchAll(/\{(\w+)(\*?)\}/g)].map(([, name = '', rest]) => ({ name, rest }))
  const params = z.object(
    Object.fromEntries(names.map(({ name, rest }) => [name, line(rest ? 4096 : 200).min(1)])),
  )
  // Reject unknown query parameters to catch typos, except on routes that third parties call.
  const query = route.query?.def.catchall ? route.query : z.strictObject(route.query?.shape ?? {})
  const body = id === 'experiments.create' ? z.unknown() : (route.body ?? z.unknown())
  return (request) => {
    const given = request.params as Record<string, string>
    const byName = Object.fromEntries(names.map(({ name, rest }) => [name, given[rest || name]]))
    return {
      params: parse(params, byName, ['path']),
      query: parse(query, request.query, ['query']),
      body: parse(body, request.body, []),
      idempotencyKey: route.idempotent ? idempotencyKey(request) : undefined,
    }
  }
}

function parse<T extends z.ZodType>(schema: T, value: unknown, prefix: readonly string[]): z.output<T> {
  const parsed = schema.safeParse(value)
  if (parsed.success) return parsed.data
  throw new ProblemError('invalid_request', undefined, { errors: fieldErrors(parsed.error, prefix, schema) })
}

/** A single object carries its version as its ETag. */
function sendObject(request: FastifyRequest, reply: FastifyReply, answer: unknown): unknown {
  if (answer === undefined) return reply.send()
  const object = answer as { resource_version?: unknown; items?: unknown }
  if (typeof object.resource_version === 'number' && object.items === undefined) {
    const etag = `"${object.resource_version}"`
    reply.header('etag', etag)
    if (request.method === 'GET' && request.headers['if-none-match'] === etag) return reply.status(304).send()
  }
  return reply.type('application/json; charset=utf-8').send(jsonOf(answer as object))
}

/** A frozen answer, such as the large OpenAPI document that anyone may fetch, is serialised only once. */
const serialised = new WeakMap<object, Buffer>()
function jsonOf(answer: object): Buffer | string {
  if (!Object.isFrozen(answer)) return JSON.stringify(answer)
  const bytes = serialised.get(answer) ?? Buffer.from(JSON.stringify(answer))
  serialised.set(answer, bytes)
  return bytes
}
