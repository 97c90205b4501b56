import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Logger } from 'pino'
import { type Actor, limits } from '../../contract/index.ts'
import { UserSlots } from '../api/access/user-slots.ts'
import type { Cluster } from '../cluster/cluster.ts'
import type { Demand } from '../kinds/endpoint/demand-reporter.ts'
import type { EndpointRow } from '../state/endpoints.ts'
import { Access, modelsOf } from './access.ts'
import { Bodies, isMultipart, modelIn } from './bodies.ts'
import { type Admitted, Call } from './call.ts'
import type { Caller } from './callers.ts'
import type { Connect } from './connect.ts'
import { GatewayError, sendJson, toGatewayError } from './errors.ts'
import { ownHeaders } from './headers.ts'
import { Holding } from './holding.ts'
import type { Meter } from './meter.ts'
import { hasOneModel, modelList, modelView } from './model-list.ts'
import { forward } from './proxy.ts'
import { Router } from './router.ts'
import type { Upstream } from './upstream.ts'

export interface GatewayDeps {
  readonly cluster: Cluster
  /** Returns a token's actor from the local state. */
  readonly identify: (token: string) => Actor | undefined
  readonly connect: Connect
  readonly demand: Demand
  readonly meter: Meter
  readonly log: Pick<Logger, 'error'>
}

const sweepMs = 500
/** The routes besides /endpoints/OWNER/NAME/…. Each pattern matches the method and the URL. */
export const openAiRoutes = { models: /^GET \/v1\/models(\/|\?|$)/, inference: /^POST \/v1\// }

/** Answers the requests on the gateway's port. See docs/decisions/0020-gateway.md. */
export class Gateway {
  readonly #deps: GatewayDeps
  readonly #access: Access
  readonly #router: Router
  readonly #holding: Holding
  readonly #bodies = new Bodies()
  readonly #slots = new UserSlots(
    limits.gatewayRequestsPerUser,
    'requests to endpoints in progress on one node',
  )
  readonly #active = new Set<Admitted>()
  readonly #sweeper = setInterval(() => this.#sweep(), sweepMs).unref()
  readonly #unsubscribe: () => void
  #turn = 0

  constructor(deps: GatewayDeps) {
    this.#deps = deps
    this.#access = new Access(deps.cluster, deps.identify)
    this.#router = new Router(deps.cluster)
    this.#holding = new Holding(deps.cluster)
    let pending: NodeJS.Immediate | undefined
    this.#unsubscribe = deps.cluster.onApplied(() => {
      pending ??= setImmediate(() => {
        pending = undefined
        this.#router.refresh()
        this.#holding.check()
      })
    })
  }

  handle(request: IncomingMessage, response: ServerResponse): void {
    const call = new Call(request, response)
    this.#serve(call).catch((error: unknown) => {
      const known = toGatewayError(error)
      if (!known) this.#deps.log.error({ err: error }, 'gateway request failed')
      call.fail(known ?? new GatewayError(500, 'internal', 'Internal error. See the agent log.'))
    })
  }

  /** Refuses the requests that wait for a replica, and resolves when the others are over. */
  async close(): Promise<void> {
    this.#unsubscribe()
    clearInterval(this.#sweeper)
    this.#holding.close()
    for (const upstream of this.#router.upstreams()) upstream.retire()
    for (const { call } of this.#active) await new Promise<void>((resolve) => call.defer(resolve))
  }

  async #serve(call: Call): Promise<void> {
    const { method, headers } = call.request
    if (method === 'OPTIONS' && headers['access-control-request-method']) return allowCrossOrigin(call)
    const line = `${method} ${call.path}`
    if (!call.named && !Object.values(openAiRoutes).some((route) => route.test(line)))
      throw new GatewayError(
        404,
        'not_found',
        'Unknown URL. Use /endpoints/OWNER/NAME/…, POST /v1/… or GET /v1/models.',
      )
    const { actor, token } = await this.#access.caller(call)
    call.defer(this.#slots.take(actor))
    const models = openAiRoutes.models.test(line) && (await this.#models(call, actor))
    if (models) return sendJson(call.response, 200, models)
    const body = await this.#bodies.read(call, actor.name)
    const endpoint = await (call.named
      ? this.#access.endpoint(actor, call.named)
      : this.#modelOf(call, actor, body))
    if (call.isOver) return
    // The size of an audio file says nothing about its tokens.
    const textBytes = isMultipart(headers['content-type']) ? 0 : body.length
    const metered = this.#deps.meter.begin(actor, endpoint, textBytes, call.path)
    call.defer(() => metered.end(call.status))
    call.defer(this.#deps.demand.begin(endpoint.id))
    await this.#dispatch({ call, token, actor, endpoint, body, metered })
  }

  async #modelOf({ request, path }: Call, actor: Caller, body: Buffer): Promise<EndpointRow> {
    const model = await modelIn(body, request.headers['content-type'])
    if (model) return this.#access.model(actor, model, path)
    const message =
      'The body must be a JSON object or a multipart form with a "model" field. GET /v1/models lists the models.'
    throw new GatewayError(400, 'missing_model', message)
  }

  /** Returns the response to a GET of /v1/models, or undefined if the endpoint's own server must give it. */
  async #models({ path, named }: Call, actor: Caller): Promise<object | undefined> {
    const only = named ? await this.#access.endpoint(actor, named) : undefined
    if (only && !hasOneModel(only)) return undefined
    const id = /^\/v1\/models\/([^?]+)/.exec(path)?.[1]?.replace(/%2f/i, '/')
    if (!id) return modelList(only ? [only] : modelsOf(this.#deps.cluster.state(), actor))
    return modelView(only?.id.endsWith(`/${id}`) ? only : await this.#access.model(actor, id))
  }

  /** Tries replicas until one takes the request, and holds the request while there is none. */
  async #dispatch(admitted: Admitted): Promise<void> {
    const { call, endpoint } = admitted
    const tried = new Set<Upstream>()
    const pick = () => this.#router.pick(endpoint.id, tried)
    this.#active.add(admitted)
    call.defer(() => this.#active.delete(admitted))
    while (!call.isOver) {
      const upstream = pick()
      if (!upstream) {
        await this.#holding.wait(admitted, () => !!pick(), tried.size > 0)
        tried.clear()
        continue
      }
      upstream.lastTurn = ++this.#turn
      upstream.inFlight++
      const isFirstTry = !admitted.wasReplayed
      await forward(admitted, upstream, this.#deps.connect).finally(() => upstream.inFlight--)
      // After a stale connection, the same replica may well accept a new one.
      if (!(isFirstTry && admitted.wasReplayed)) tried.add(upstream)
    }
  }

  /** A timer, because keys also expire without any change of the state. */
  #sweep(): void {
    for (const upstream of this.#router.upstreams()) upstream.closeIdle()
    for (const { call, token, endpoint } of this.#active) {
      const revoked = this.#access.revoked(token, endpoint)
      if (revoked) call.fail(revoked)
    }
  }
}

/** Any page may call the gateway, because browsers add no credentials that it accepts. */
function allowCrossOrigin({ request, response }: Call): void {
  response.setHeader('access-control-allow-methods', '*')
  response.setHeader('access-control-allow-headers', request.headers['access-control-request-headers'] ?? '*')
  response.writeHead(204, ownHeaders).end()
}
