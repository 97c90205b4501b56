// The failover client of the CLI and the desktop app. Every command loads it, so it imports no schemas.
import { randomInt, randomUUID } from 'node:crypto'
import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Send } from '../contract/api/client.ts'
import { imagePartBytes } from '../contract/api/image-upload.ts'
import { ProblemError } from '../contract/api/problem.ts'
import { retryDelay } from '../contract/api/retry-delay.ts'
import { bufferJson, ConnectionPool, type HttpRequest, reasonOf, tlsOptions, toResponse } from './pool.ts'

export interface TransportOptions {
  addresses: readonly string[]
  /** The cluster's CA certificate. */
  ca?: string | undefined
  /** The SSH route to the agents, written like ProxyJump. Absent if they are reached directly. */
  ssh?: string | undefined
  /** The only address that is verified with the system's CAs instead. */
  publicOrigin?: string | undefined
  token?: string | undefined
  /** Retry timeout in milliseconds. With 0, each agent is tried once. */
  patienceMs?: number | undefined
  /** Retry timeout in milliseconds once an agent has responded, so that following survives restarts. */
  laterPatienceMs?: number | undefined
  /** Called with a status message, once per request that has to wait, and whenever a large upload restarts. */
  onWait?: (reason: string) => void
  /** Accepts an agent's own state if no agent has a leader. Called with its age in seconds for each such response. */
  onStale?: ((age: number | 'unknown') => void) | undefined
  /** Called with a log line whenever an agent does not respond. */
  onFailure?: (line: string) => void
  /** This program's advice for when no agent responds, and for when an agent's certificate is not trusted. */
  hints?: { readonly unreachable?: string; readonly untrusted?: string }
}

/** The 503 responses that are worth retrying, on this agent or another. */
const retryableCodes = /"code":\s*"(no_leader|outcome_unknown|busy)"/
/** The requests that start new work, which any agent can take. */
const submission = /^\/api\/v2\/(experiments|sessions|blobs|trees)(\?|$)/
const retryReasons: Record<string, string> = {
  no_leader: 'no leader',
  outcome_unknown: 'the result of the change is not known yet',
  busy: 'overloaded',
}
/** Long enough for an election, and short enough to fail quickly without a quorum. */
const defaultPatienceMs = 15_000
const reportWaitAfterMs = 3000
/** Concurrent requests wait for the same reason, so a notice is not repeated within this time. */
const repeatNoticeAfterMs = 30_000
/** An agent that has had no leader for this many seconds is in an outage, so waiting for an election is useless. */
const outageSeconds = 30
/** How long to wait for an agent that has a leader, and how often to look for one. */
const leaderSearchMs = { timeout: 700, every: 10_000 }
/** How long a request may make no progress. */
const timeoutsMs = {
  read: 10_000,
  write: 60_000,
  // An agent reads the whole list of files first, which can have millions of entries.
  listing: 60_000,
  archive: 300_000,
  upload: 120_000,
  // An agent responds to an upload only after it has replicated it, which can take many minutes.
  largeUpload: 3600_000,
  // Streams carry periodic keep-alive comments, so a stream that is idle for this long is dead.
  stream: 45_000,
}

/** Sends requests to any agent of a cluster, with a pinned CA, failover, backoff and idempotent retries. */
export class Transport {
  /** The verified connections, for requests that must not be retried. */
  readonly pool: ConnectionPool
  readonly #options: TransportOptions
  readonly #known: string[]
  #at = 0
  #answered = false
  #searchedAt = -Infinity
  #notice = { text: '', at: -Infinity }
  #copyAge: number | 'unknown' | undefined
  #replacedBy: string | undefined
  #learnedCa: string | undefined

  constructor(options: TransportOptions, pool?: ConnectionPool) {
    this.#options = options
    this.#known = [...options.addresses]
    const trust = (origin: string) => tlsOptions(origin, this.#learnedCa ?? options.ca, options.publicOrigin)
    this.pool = pool ?? new ConnectionPool(trust, options.ssh)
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
    return this.#options.publicOrigin
  }

  get token(): string | undefined {
    // A token from a file or a CI secret often ends with a line break, which a header cannot hold.
    return this.#options.token?.trim()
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
    if (ca) this.#learnedCa = ca
  }

  /** Returns a `Send` without failover, for work that only one agent can continue. */
  sendTo(origin: string, waitMs: number, { quiet = false } = {}): Send {
    const { patienceMs = waitMs, onWait, onStale, token, hints = {} } = this.#options
    const waiting = quiet ? { patienceMs: waitMs } : { patienceMs, ...(onWait && { onWait }) }
    return new Transport({ addresses: [origin], token, hints, onStale, ...waiting }, this.pool).send
  }

  /** Aborts all open requests. */
  close(): void {
    this.pool.close()
  }

  /** Returns the origin of an agent that responds. Throws ProblemError `no_leader` if there is none. */
  async findAgent(signal: AbortSignal | null = null): Promise<string> {
    await (await this.send('/api/v2/version', { method: 'GET', signal })).arrayBuffer()
    return this.answering ?? ''
  }

  /** The body can be a string, a Uint8Array, a Blob or a ReadableStream. Only a stream is never sent again. */
  readonly send: Send = async (path, init) => {
    const request = prepared(init, this.token, this.#options.onStale !== undefined)
    if (init.body instanceof ReadableStream) return this.#sendOnce(path, request)
    const failures: Failures = { reasons: new Map(), untrusted: new Set() }
    const tell = once(() => this.#reportWait(waitingFor(failures)))
    // Uploads, deletions, unpacking an image and inspecting a model are slow, so only a failure gets a waiting message.
    const isSlow =
      init.body instanceof Blob ||
      /^(PUT .*\/endpoints\/[^/]+|POST .*\/models\/[^/]+\/versions)$/.test(`${init.method} ${path}`) ||
      /\/(image-uploads\/[^/]+\/import|v2\/deletions|trash\/[^/]+\/restore)$/.test(path)
    const timer = isSlow ? undefined : setTimeout(tell, reportWaitAfterMs)
    return this.#persist(path, request, failures, tell).finally(() => clearTimeout(timer))
  }

  #reportWait(text: string): void {
    if (text === this.#notice.text && Date.now() - this.#notice.at < repeatNoticeAfterMs) return
    this.#notice = { text, at: Date.now() }
    this.#options.onWait?.(text)
  }

  async #sendOnce(path: string, init: HttpRequest): Promise<Response> {
    const origin = await this.findAgent(init.signal)
    return this.#fetch(origin, path, init, timeoutsMs.largeUpload).catch((cause: unknown) => {
      init.signal?.throwIfAborted()
      throw new ProblemError('outcome_unknown', 'The connection was lost during the upload.', { cause })
    })
  }

  /** Tries the agents in turn until one responds or the timeout expires. */
  async #persist(path: string, init: HttpRequest, failures: Failures, tell: () => void): Promise<Response> {
    const { patienceMs = defaultPatienceMs, laterPatienceMs = patienceMs } = this.#options
    const began = Date.now()
    let deadline = began + (this.#answered ? laterPatienceMs : patienceMs)
    let last: Response | undefined
    for (let tries = 1, waits = 0; ; tries++) {
      const at = this.#at
      if (tries > 1 && isLarge(init.body))
        this.#options.onWait?.(`The upload failed (${whyOf(failures)}). Sending it again from the start.`)
      const timeoutMs = timeoutOf(path, init, patienceMs === 0 ? Infinity : deadline)
      const answer = await this.#attempt(path, init, timeoutMs, failures)
      // Unsaved files can keep one node's disk low for days, while the others have space.
      const isFull = answer?.response.status === 507 && submission.test(path) && tries < this.#known.length
      if (isFull) failures.reasons.set(this.answering ?? '', 'low on disk space')
      if (answer && !answer.isRetryable && !isFull) {
        this.#answered = true
        if (await this.#prefersOther(init, answer.response)) continue
        // An earlier try may have deleted the object.
        const isDeleted = tries > 1 && init.method === 'DELETE' && answer.response.status === 404
        return isDeleted ? new Response(null, { status: 204 }) : answer.response
      }
      last = answer?.response ?? last
      const outage = answer?.response.headers.get('submarine-outage-seconds')
      if (outage && init.method !== 'GET') {
        const leftMs = Number(outage) < outageSeconds ? patienceMs : (this.#options.patienceMs ?? 0)
        deadline = Math.min(deadline, began + leftMs)
      }
      // A concurrent request may have switched to the next agent already.
      if (this.#at === at) this.#at++
      if (tries % this.#known.length !== 0) continue
      const pause = retryDelay(waits++, { first: 200, longest: 3000 }) + randomInt(100)
      const isPermanent = this.pool.isClosed || failures.untrusted.size === this.#known.length
      if (isPermanent || Date.now() + pause > deadline) return last ?? fail(failures, this.#options)
      failures.untrusted.clear()
      if (waits === 2) tell()
      await sleep(pause, undefined, init.signal ? { signal: init.signal } : {})
    }
  }

  /** After a stale response, switches to an agent that has a leader. Returns whether to send the request there. */
  async #prefersOther({ method }: HttpRequest, response: Response): Promise<boolean> {
    const { onStale } = this.#options
    if (!onStale || response.headers.get('submarine-consistency') !== 'stale') return false
    const search = this.#switchToLeader()
    // Input for a shell must not wait, and must not be repeated.
    if (method === 'GET' && (await search)) {
      void response.body?.cancel().catch(() => undefined)
      return true
    }
    const age = Number(response.headers.get('submarine-age'))
    onStale(Number.isSafeInteger(age) ? age : 'unknown')
    return false
  }

  /** Asks all other agents at once, so that those that are down cost little time. */
  async #switchToLeader(): Promise<boolean> {
    if (performance.now() - this.#searchedAt < leaderSearchMs.every) return false
    this.#searchedAt = performance.now()
    const others = this.#known.filter((origin) => origin !== this.answering)
    const probes = others.map(async (origin) => {
      const { ok, headers } = await this.#fetch(
        origin,
        '/api/v2/version',
        { method: 'GET' },
        leaderSearchMs.timeout,
      )
      if (!ok || headers.has('submarine-consistency')) throw new Error('no leader')
      return origin
    })
    const found = await Promise.any(probes).catch(() => undefined)
    if (found) this.#at = this.#known.indexOf(found)
    return found !== undefined
  }

  /** Sends the request to the current agent. On failure, records the reason and returns undefined. */
  async #attempt(
    path: string,
    init: HttpRequest,
    timeoutMs: number,
    failures: Failures,
  ): Promise<{ response: Response; isRetryable: boolean } | undefined> {
    const origin = this.answering ?? ''
    try {
      const response = await this.#fetch(origin, path, init, timeoutMs)
      const why =
        response.status === 503 ? retryableCodes.exec(await response.clone().text())?.[1] : undefined
      if (why) failures.reasons.set(origin, retryReasons[why] ?? why)
      return { response, isRetryable: why !== undefined }
    } catch (error) {
      init.signal?.throwIfAborted()
      failures.reasons.set(origin, reasonOf(error))
      this.#options.onFailure?.(`${origin} did not respond: ${reasonOf(error)}`)
      if ((error as NodeJS.ErrnoException).code === 'ERR_TLS_CERT_ALTNAME_INVALID') failures.isMisnamed = true
      else if (isCertificateError(error)) failures.untrusted.add(origin)
      return undefined
    }
  }

  async #fetch(origin: string, path: string, init: HttpRequest, timeoutMs: number): Promise<Response> {
    const { pathname, search } = new URL(origin + path)
    // The Referer tells the agent its public URL if a proxy replaces the Host header.
    const headers = { ...init.headers, referer: origin }
    const message = await this.pool.request(origin, pathname + search, { ...init, headers, timeoutMs })
    if ([301, 302, 303, 307, 308].includes(message.statusCode ?? 0)) {
      message.destroy()
      throw new Error('unexpected redirect')
    }
    if (message.headers['submarine-consistency'] === 'local')
      this.#noteAge(message.headers['submarine-age']?.toString())
    this.#replacedBy = message.headers['submarine-ca']?.toString() ?? this.#replacedBy
    const { 'content-type': type = '', 'content-disposition': download } = message.headers
    if (download || !/[/+]json\b/.test(type)) return toResponse(message, timeoutsMs.stream)
    // JSON is buffered here, where a connection lost halfway can still be retried. A download can have any size.
    return bufferJson(message, Math.min(timeoutMs, timeoutsMs.stream))
  }

  #noteAge(header: string | undefined): void {
    if (header === undefined || this.#copyAge === 'unknown') return
    const age = Number(header)
    this.#copyAge = Number.isSafeInteger(age) ? Math.max(this.#copyAge ?? 0, age) : 'unknown'
  }
}

/** Why each agent failed, and which agents presented a certificate of another cluster. */
interface Failures {
  readonly reasons: Map<string, string>
  readonly untrusted: Set<string>
  /** Whether a trusted certificate lacked the host name in the URL. */
  isMisnamed?: boolean
}

const isLarge = (body: HttpRequest['body']) => body instanceof Blob && body.size > imagePartBytes

/** A read is abandoned at the deadline. The result of a write is worth waiting for. */
function timeoutOf(path: string, { method, body }: HttpRequest, deadline: number): number {
  if (body instanceof Blob) return isLarge(body) ? timeoutsMs.largeUpload : timeoutsMs.upload
  // The agent may first copy the outputs of several tasks to the same two nodes.
  if (/^(POST .*\/models\/[^/]+\/versions|PUT .*\/datasets\/[^/]+)$/.test(`${method} ${path}`))
    return timeoutsMs.largeUpload
  if (/\/(archive|download|v2\/deletions|trash\/[^/]+\/restore)(\?|$)/.test(path)) return timeoutsMs.archive
  if (/\/(artifacts|files)(\?|$)/.test(path)) return timeoutsMs.listing
  return method === 'GET'
    ? Math.min(timeoutsMs.read, Math.max(1000, deadline - Date.now()))
    : timeoutsMs.write
}

function prepared(
  { method = 'GET', headers, body, signal }: RequestInit,
  token: string | undefined,
  allowsStale: boolean,
): HttpRequest {
  return {
    method,
    signal,
    body: (body ?? undefined) as HttpRequest['body'],
    headers: {
      // With this key, a retry through another agent finds the outcome of the first try.
      ...(['POST', 'PUT'].includes(method) && { 'idempotency-key': randomUUID() }),
      ...(headers as Record<string, string> | undefined),
      ...(token && { authorization: `Bearer ${token}` }),
      ...(allowsStale && { 'submarine-allow-stale': '1' }),
      // This becomes the login's name in the list of tokens. A header cannot hold every character.
      'user-agent': `submarine on ${encodeURI(hostname())}`,
      'accept-encoding': 'identity',
    },
  }
}

const isCertificateError = (error: unknown) =>
  /CERT|SELF_SIGNED|UNABLE_TO|ERR_TLS|ERR_SSL/.test((error as NodeJS.ErrnoException).code ?? '')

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

function fail(failures: Failures, { hints = {} }: TransportOptions): never {
  const hint = failures.isMisnamed
    ? 'The certificate is for another host name. Log in with a node’s IP address, or ask an admin to install a certificate for this name with `submarine cluster public --cert`.'
    : failures.untrusted.size
      ? `An agent's certificate is not signed by this cluster's CA. ${hints.untrusted ?? ''}`
      : `Check that the agents are running and reachable from this machine. ${hints.unreachable ?? ''}`
  throw new ProblemError('no_leader', `Cannot reach any agent (${whyOf(failures)}).`, { hint: hint.trim() })
}
