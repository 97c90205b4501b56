import { setTimeout as delay } from 'node:timers/promises'
import type { Actor } from '../../contract/index.ts'
import { joinToken } from '../../contract/serving/task-key.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { allEndpoints, endpointOf, type EndpointRow, servingRevision } from '../state/resources/endpoints.ts'
import type { State } from '../state/state.ts'
import { type Call, toGatewayError } from './call.ts'
import { type Caller, callerOf, confinementHint, mayCall } from './callers.ts'
import { GatewayError } from './errors.ts'
import { checkRoute } from './wrong-route.ts'
import { resourceName } from '../../contract/kinds/define.ts'
import { isUnreviewed, ownershipsOf, resolveId } from '../state/resources/ownership.ts'

const barrierMs = 1000
const betweenBarriersMs = 100

/** Decides who calls, and which endpoint they mean. It needs the leader only if the local state has no answer. */
export class Access {
  readonly #cluster: Cluster
  readonly #identify: (token: string) => Actor | undefined
  #nextBarrier: Promise<unknown> | undefined
  #pause: Promise<unknown> = Promise.resolve()

  constructor(cluster: Cluster, identify: (token: string) => Actor | undefined) {
    this.#cluster = cluster
    this.#identify = identify
  }

  async caller({ head: { key, tokenEnd } }: Call): Promise<{ actor: Caller; token: string }> {
    if (!key) throw invalidKey('No API key was sent in the header `Authorization: Bearer KEY`.')
    const token = joinToken(key, tokenEnd)
    const actor = this.#identify(token) ?? (await this.#catchUp().then(() => this.#identify(token)))
    if (!actor) throw tokenEnd || token.startsWith('task-') ? invalidTaskKey() : invalidKey()
    return { actor: callerOf(this.#cluster.state(), actor), token }
  }

  /** Looks up `OWNER/NAME`, where `-` is the caller. Throws the same error whether the endpoint is private or does not exist. */
  async endpoint(actor: Caller, named: string): Promise<EndpointRow> {
    const id = named.replace(/^-(?=\/)/, actor.name)
    const row = await this.#find((state) =>
      callable(actor, endpointOf(state, resolveId(state, 'endpoint', id))),
    )
    if (!row) throw notFound(id, confinementHint(actor))
    return row
  }

  /** Looks up the `model` of an OpenAI request. If `path` is given, the model must be able to answer it. */
  async model(actor: Caller, model: string, path?: string): Promise<EndpointRow> {
    const row = await this.#find((state) => modelNamed(state, actor, model))
    const named = row ?? callable(actor, endpointNamed(this.#cluster.state(), actor, model))
    if (named && path) checkRoute(named, path)
    if (row) return row
    const hint =
      'GET /v1/models lists the models that you can use. Name the model of another user as OWNER/NAME.'
    throw new GatewayError(
      404,
      'model_not_found',
      `Model ${model.slice(0, 130)} not found. ${hint}${confinementHint(actor)}`,
    )
  }

  /** Returns why an admitted call must end, if it must. Calls to a deleted endpoint may finish. */
  revoked(token: string, admitted: EndpointRow): GatewayError | undefined {
    const actor = this.#identify(token)
    if (!actor) return invalidKey()
    const state = this.#cluster.state()
    const row = endpointOf(state, admitted.id) ?? admitted
    try {
      return mayCall(callerOf(state, actor), row) ? undefined : notFound(row.id)
    } catch (error) {
      return toGatewayError(error) ?? invalidKey()
    }
  }

  async #find(lookUp: (state: State) => EndpointRow | undefined): Promise<EndpointRow | undefined> {
    const row = lookUp(this.#cluster.state())
    if (row && !row.spec.stopped) return row
    await this.#catchUp()
    return lookUp(this.#cluster.state())
  }

  /** Waits for changes made through other agents. Callers share a barrier, so a flood causes ten per second. */
  #catchUp(): Promise<unknown> {
    return (this.#nextBarrier ??= this.#pause.then(() => {
      this.#nextBarrier = undefined
      this.#pause = delay(betweenBarriersMs)
      const barrier = this.#cluster.barrier().catch(() => undefined)
      return Promise.race([barrier, delay(barrierMs, undefined, { ref: false })])
    }))
  }
}

const invalidKey = (why = 'The API key is invalid, has expired or was revoked.') =>
  new GatewayError(401, 'invalid_api_key', `${why} Create a key with \`submarine endpoint api-key create\`.`)

const invalidTaskKey = () =>
  new GatewayError(
    401,
    'invalid_api_key',
    "The API key does not belong to this address, or its task has ended. Use the task's OPENAI_API_KEY together with its OPENAI_BASE_URL. To use a key of your own, also set your own base URL.",
  )

export const notFound = (id: string, more = '') =>
  new GatewayError(
    404,
    'not_found',
    `Endpoint ${id} not found. Run \`submarine endpoint list\` to see your endpoints.${more}`,
  )

const callable = (actor: Caller, row: EndpointRow | undefined) =>
  row && mayCall(actor, row) ? row : undefined

const isModel = (actor: Caller, row: EndpointRow) =>
  !!callable(actor, row) && !!servingRevision(row)?.template.protocols.includes('openai')

/** Returns the endpoints that `/v1` offers to a user. */
export const modelsOf = (state: State, actor: Caller) =>
  allEndpoints(state).filter((row) => isModel(actor, row))

const endpointNamed = (state: State, { name }: Caller, model: string) =>
  endpointOf(state, resolveId(state, 'endpoint', model.includes('/') ? model : `${name}/${model}`))

function modelNamed(state: State, actor: Caller, model: string): EndpointRow | undefined {
  const exact = [endpointNamed(state, actor, model)].find((row) => row && isModel(actor, row))
  if (exact && (model.includes('/') || exact.owner !== actor.name || !isUnreviewed(exact))) return exact
  // Any user can claim a name and share it, so a bare name never sends prompts to a stranger's server.
  const trusted = modelsOf(state, actor).filter(
    (row) =>
      resourceName(row.id) === model &&
      ownershipsOf(row).every(
        ({ owner, team }) =>
          state.users.get(owner)?.role === 'admin' || (!!team && Object.hasOwn(actor.teams ?? {}, team)),
      ),
  )
  // An endpoint that the caller has received must not take the prompts that went to a trusted one.
  return trusted.length > 1 ? undefined : (trusted[0] ?? exact)
}
