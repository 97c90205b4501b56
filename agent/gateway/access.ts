import { setTimeout as delay } from 'node:timers/promises'
import { type Actor, permits, ProblemError, type UserActor } from '../../contract/index.ts'
import { authorizeOwn } from '../api/access/authorize.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { allEndpoints, endpointOf, type EndpointRow, servingRevision } from '../state/endpoints.ts'
import { resourceTarget } from '../state/references.ts'
import type { State } from '../state/state.ts'
import type { Call } from './call.ts'
import { GatewayError } from './errors.ts'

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

  async caller({ request: { headers } }: Call): Promise<{ actor: UserActor; token: string }> {
    const token =
      /^Bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1] ?? headers['x-api-key']?.toString()
    if (!token) throw invalidKey('No API key was sent in the header `Authorization: Bearer KEY`.')
    const actor = this.#identify(token) ?? (await this.#catchUp().then(() => this.#identify(token)))
    if (!actor) throw invalidKey()
    authorizeOwn(actor, 'endpoint:call')
    if (actor.kind !== 'user') throw new ProblemError('forbidden')
    return { actor, token }
  }

  /** Looks up `OWNER/NAME`. Throws the same error whether the endpoint is private or does not exist. */
  async endpoint(actor: UserActor, id: string): Promise<EndpointRow> {
    const row = await this.#find((state) => callable(actor, endpointOf(state, id)))
    if (!row) throw notFound(id)
    return row
  }

  /** Looks up the `model` of an OpenAI request. */
  async model(actor: UserActor, model: string): Promise<EndpointRow> {
    const row = await this.#find((state) => modelNamed(state, actor, model))
    if (row) return row
    const hint =
      'GET /v1/models lists the models that you can use. Name the model of another user as OWNER/NAME.'
    throw new GatewayError(404, 'model_not_found', `Model ${model.slice(0, 130)} not found. ${hint}`)
  }

  /** Returns why an admitted call must end, if it must. Calls to a deleted endpoint may finish. */
  revoked(token: string, admitted: EndpointRow): GatewayError | undefined {
    const actor = this.#identify(token)
    if (!actor) return invalidKey()
    const row = endpointOf(this.#cluster.state(), admitted.id) ?? admitted
    return callable(actor, row) ? undefined : notFound(row.id)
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

export const notFound = (id: string) =>
  new GatewayError(
    404,
    'not_found',
    `Endpoint ${id} not found. Run \`submarine endpoint list\` to see your endpoints.`,
  )

const callable = (actor: Actor, row: EndpointRow | undefined) =>
  row && permits(actor, 'endpoint:call', resourceTarget(row)) ? row : undefined

const isModel = (actor: UserActor, row: EndpointRow) =>
  !!callable(actor, row) && !!servingRevision(row)?.template.protocols.includes('openai')

/** Returns the endpoints that `/v1` offers to a user. */
export const modelsOf = (state: State, actor: UserActor) =>
  allEndpoints(state).filter((row) => isModel(actor, row))

function modelNamed(state: State, actor: UserActor, model: string): EndpointRow | undefined {
  const exact = endpointOf(state, model.includes('/') ? model : `${actor.name}/${model}`)
  if (exact && isModel(actor, exact)) return exact
  // Any user can claim a name and share it, so a bare name never sends prompts to a stranger's server.
  const trusted = modelsOf(state, actor).filter(
    ({ id, owner, team }) =>
      id === `${owner}/${model}` &&
      (state.users.get(owner)?.role === 'admin' || (!!team && Object.hasOwn(actor.teams ?? {}, team))),
  )
  return trusted.length === 1 ? trusted[0] : undefined
}
