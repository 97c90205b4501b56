import { randomInt, randomUUID } from 'node:crypto'
import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Agent, fetch } from 'undici'
import type { Send } from '../../contract/api/client.ts'
import { imagePartBytes } from '../../contract/api/image-upload.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { pinnedAgent } from './pool.ts'

export interface TransportOptions {
  addresses: readonly string[]
  /** The cluster's CA certificate. */
  ca?: string | undefined
  /** The SSH route to the agents, written like ProxyJump. Absent if they are reached directly. */
  ssh?: string | undefined
  /** The only address that is verified with the system's CAs instead. */
  public_origin?: string | undefined
  token?: string | undefined
  patienceMs?: number | undefined
  /** Retry timeout in milliseconds once an agent has responded, so that following survives restarts. */
  laterPatienceMs?: number | undefined
  /** Called with a status message, once per request that has to wait, and whenever a large upload restarts. */
  onWait?: (reason: string) => void
}

/** The 503 responses that are worth retrying, on this agent or another. */
const retryableCodes = /"code":\s*"(no_leader|outcome_unknown|busy)"/
const retryReasons: Record<string, string> = {
  no_leader: 'no leader',
  outcome_unknown: 'the result of the change is not known yet',
  busy: 'overloaded',
}
/** Long enough for an election, and short enough to fail quickly without a quorum. */
const defaultPatienceMs = 15_000
const reportWaitAfterMs = 3000
/** Request timeouts in milliseconds. Uploads and commits may take longer than reads. */
const patience = { read: 10_000, write: 60_000 }

/** Sends requests to any agent of a cluster, with a pinned CA, failover, backoff and idempotent retries. */
export class Transport {
  readonly #options: TransportOptions
  readonly #known: string[]
  #at = 0
  #answered = false
  #copyAge: number | 'unknown' | undefined
  #replacedBy: string | undefined
  #dispatcher: Agent
  constructor(options: TransportOptions) {
    this.#options = options
    this.#known = [...options.addresses]
    this.#dispatcher = pinnedAgent(options.ca, options.ssh, options.public_origin)
  }

  get addresses(): readonly string[] {
    return this.#known
  }

  /** The origin of the agent that responded last, or the first address if none has. */
  get answering(): string | undefined {
    return this.#known[this.#at % this.#known.length]
  }

  /** The trusted CA certificate, in PEM format. */
  get ca(): string | undefined {
    return this.#options.ca
  }

  get ssh(): string | undefined {
    return this.#options.ssh
  }

  get publicOrigin(): string | undefined {
    return this.#options.public_origin
  }

  get token(): string | undefined {
    return this.#options.token
  }

  /** The SHA-256 of the cluster's current CA certificate, if an agent reported a rotation. */
  get replacedBy(): string | undefined {
    return this.#replacedBy
  }

  /** The age in seconds of the stalest state that served a local read, or undefined if there was no local read. */
  get copyAge(): number | 'unknown' | undefined {
    return this.#copyAge
  }

  /** Adds agents to try when the known ones fail. */
  learn(addresses: readonly string[], ca?: string): void {
    for (const address of addresses) if (!this.#known.includes(address)) this.#known.push(address)
    if (ca) this.#dispatcher = pinnedAgent(ca, this.ssh, this.publicOrigin)
  }

  /** Returns a `Send` without failover, for work that only one agent can continue. */
  sendTo(origin: string, waitMs: number, { quiet = false } = {}): Send {
    const { patienceMs = waitMs, onWait } = this.#options
    const one = new Transport({
      token: this.#options.token,
      addresses: [origin],
      patienceMs: quiet ? waitMs : patienceMs,
      ...(onWait && !quiet ? { onWait } : {}),
    })
    one.#dispatcher = this.#dispatcher
    return one.send
  }

  close(): Promise<void> {
    return this.#dispatcher.destroy()
  }

  readonly send: Send = async (path, init) => {
    const failures: Failures = { reasons: new Map(), untrusted: new Set() }
    const tell = once(() => this.#options.onWait?.(waitingFor(failures)))
    // Uploads are expected to be slow, so they get no waiting message.
    const timer = init.body instanceof Blob ? undefined : setTimeout(tell, reportWaitAfterMs)
    try {
      return await this.#persist(path, prepared(init, this.#options.token), failures, tell)
    } finally {
      clearTimeout(timer)
    }
  }

  /** Tries the agents in turn until one responds or the timeout expires. */
  async #persist(path: string, init: RequestInit, failures: Failures, tell: () => void): Promise<Response> {
    const { patienceMs = defaultPatienceMs, laterPatienceMs = patienceMs } = this.#options
    const deadline = Date.now() + (this.#answered ? laterPatienceMs : patienceMs)
    let last: Response | undefined
    for (let tries = 1, waits = 0; ; tries++) {
      const at = this.#at
      if (tries > 1 && isLarge(init.body))
        this.#options.onWait?.(`The upload failed (${whyOf(failures)}). Sending it again from the start.`)
      const answer = await this.#attempt(at, path, init, deadline, failures)
      if (answer && tries > 1 && init.method === 'DELETE' && answer.response.status === 404)
        return new Response(null, { status: 204 })
      if (answer && !answer.passing) this.#answered = true
      if (answer && !answer.passing) return answer.response
      last = answer?.response ?? last
      // A stream that was read cannot be sent a second time; texts and file-backed blobs can.
      if (init.body instanceof ReadableStream) return last ?? fail(failures)
      // A concurrent request may have switched to the next agent already.
      if (this.#at === at) this.#at++
      if (tries % this.#known.length !== 0) continue
      const pause = backOff(waits++)
      if (Date.now() + pause > deadline || failures.untrusted.size === this.#known.length)
        return last ?? fail(failures)
      if (waits === 2) tell()
      await sleep(pause, undefined, init.signal ? { signal: init.signal } : {})
    }
  }

  /** Sends the request to one agent. On failure, records the reason and returns undefined. */
  async #attempt(
    at: number,
    path: string,
    init: RequestInit,
    deadline: number,
    failures: Failures,
  ): Promise<{ response: Response; passing: boolean } | undefined> {
    const origin = this.#known[at % this.#known.length] ?? ''
    try {
      // The Referer tells the agent its public URL if a proxy replaces the Host header.
      const headers = { ...(init.headers as Record<string, string>), referer: origin }
      const response = await fetchInTime(origin + path, { ...init, headers }, this.#dispatcher, deadline)
      const why =
        response.status === 503 ? retryableCodes.exec(await response.clone().text())?.[1] : undefined
      this.#noteAge(response.headers.get('submarine-age'))
      this.#replacedBy = response.headers.get('submarine-ca') ?? this.#replacedBy
      if (why) failures.reasons.set(origin, retryReasons[why] ?? why)
      return { response, passing: why !== undefined }
    } catch (error) {
      init.signal?.throwIfAborted()
      failures.reasons.set(origin, reasonOf(error))
      if (isCertificateError(error)) failures.untrusted.add(origin)
      return undefined
    }
  }

  #noteAge(header: string | null): void {
    if (header === null || this.#copyAge === 'unknown') return
    const age = Number(header)
    this.#copyAge = Number.isSafeInteger(age) ? Math.max(this.#copyAge ?? 0, age) : 'unknown'
  }
}

/** Why each agent failed, and which agents presented a certificate of another cluster. */
interface Failures {
  readonly reasons: Map<string, string>
  readonly untrusted: Set<string>
}

const isLarge = (body: RequestInit['body']) => body instanceof Blob && body.size > imagePartBytes

/** An agent responds to an upload only after it has replicated it, which can take many minutes. */
const withLongWait = (agent: Agent) =>
  agent.compose(
    (dispatch) => (options, handler) => dispatch({ ...options, headersTimeout: 3600_000 }, handler),
  )

/** Fetches with a timeout that covers the headers and, for JSON, the whole body. */
async function fetchInTime(
  url: string,
  init: RequestInit,
  dispatcher: Agent,
  deadline: number,
): Promise<Response> {
  const late = new AbortController()
  // A read is abandoned at the deadline. The result of a write is worth waiting for.
  const left = Math.max(1000, deadline - Date.now())
  const limit = init.method === 'GET' ? Math.min(patience.read, left) : patience.write
  // Uploads have no overall timeout. The dispatcher detects a stalled connection.
  const timer =
    init.body instanceof Blob
      ? undefined
      : setTimeout(() => late.abort(new Error(`timed out after ${Math.round(limit / 1000)} s`)), limit)
  const signal = AbortSignal.any(init.signal ? [late.signal, init.signal] : [late.signal])
  try {
    const via = isLarge(init.body) ? withLongWait(dispatcher) : dispatcher
    const response = await fetch(url, { ...(init as object), dispatcher: via, redirect: 'error', signal })
    return await buffered(response)
  } finally {
    clearTimeout(timer)
  }
}

/** Every POST carries a key, so a retry through another agent finds the first one's outcome. */
function prepared(init: RequestInit, token: string | undefined): RequestInit {
  const headers = new Headers(init.headers)
  if (token) headers.set('authorization', `Bearer ${token}`)
  // This becomes the login's name in `submarine account token list`.
  headers.set('user-agent', `submarine on ${hostname()}`)
  if (['POST', 'PUT'].includes(init.method ?? '') && !headers.has('idempotency-key'))
    headers.set('idempotency-key', randomUUID())
  return { ...init, headers: Object.fromEntries(headers) }
}

/** Buffers a JSON response here, where a connection lost halfway can still be retried. */
async function buffered(response: Response): Promise<Response> {
  if (!response.body || !/[/+]json\b/.test(response.headers.get('content-type') ?? '')) return response
  const { status, headers } = response
  return new Response(await response.text(), { status, headers })
}

const backOff = (waits: number) => Math.min(200 * 2 ** waits, 3000) + randomInt(100)

function reasonOf(error: unknown): string {
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error
  if (cause instanceof AggregateError && cause.errors[0] instanceof Error) return cause.errors[0].message
  return cause instanceof Error ? cause.message : String(cause)
}

function isCertificateError(error: unknown): boolean {
  const cause = error instanceof Error ? (error.cause as NodeJS.ErrnoException | undefined) : undefined
  return /CERT|SELF_SIGNED|UNABLE_TO|ERR_TLS|ERR_SSL/.test(cause?.code ?? '')
}

function waitingFor(failures: Failures): string {
  const lacksLeader = [...failures.reasons.values()].includes(retryReasons.no_leader ?? '')
  const why = failures.reasons.size ? ` (${whyOf(failures)})` : ''
  return `Waiting for ${lacksLeader ? 'a leader' : 'an agent to respond'}${why}`
}

function once(job: () => void): () => void {
  let done = false
  return () => {
    if (!done) job()
    done = true
  }
}

const whyOf = ({ reasons }: Failures) => [...reasons].map(([origin, why]) => `${origin}: ${why}`).join('; ')

function fail(failures: Failures): never {
  const hint = failures.untrusted.size
    ? "An agent's certificate is not signed by this cluster's CA. If the cluster was recreated, run `submarine login` again. For a reverse proxy, set NODE_EXTRA_CA_CERTS to the file of its CA, and log in without --ca."
    : 'Check that the agents are running and reachable from this machine. Set SUBMARINE_PATIENCE_SECONDS to retry for longer.'
  throw new ProblemError('no_leader', `Cannot reach any agent (${whyOf(failures)}).`, { hint })
}
