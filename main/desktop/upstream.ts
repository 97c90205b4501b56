import { randomUUID } from 'node:crypto'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Dispatcher, request } from 'undici'
import { ProblemError } from '../../contract/api/problem.ts'
import { pinnedAgent } from '../../onboarding/connection/pool.ts'
import type { Body } from './body.ts'
import type { Profile } from './profiles.ts'

/** How to reach and verify a cluster's agents. */
export type Route = Pick<Profile, 'addresses' | 'ca' | 'ssh' | 'publicOrigin'>

export interface Outgoing {
  method: string
  /** Path and query. */
  path: string
  headers: Record<string, string>
  body: Body
  signal: AbortSignal
}
export interface Incoming {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly body: AsyncIterable<Uint8Array>
}

/** The 503 errors that are worth retrying. */
const retryable = /"code":\s*"(no_leader|outcome_unknown|busy)"/

export interface UpstreamOptions {
  /** How long to retry the agents in turn, in milliseconds. */
  readonly retryForMs?: number
  /** Logs each failed request. */
  readonly note?: (line: string) => void
}

/** The connection to one cluster. It pins the CA and fails over to the next agent. */
export class Upstream {
  readonly #retryForMs: number
  readonly #note: (line: string) => void
  readonly #dispatcher: Dispatcher
  #addresses: string[]
  #at = 0
  #closed = false
  constructor(
    { addresses, ca, ssh, publicOrigin }: Route,
    { retryForMs = 10_000, note = () => undefined }: UpstreamOptions = {},
  ) {
    this.#addresses = [...addresses]
    this.#dispatcher = pinnedAgent(ca, ssh, publicOrigin)
    this.#retryForMs = retryForMs
    this.#note = note
  }

  get addresses(): readonly string[] {
    return this.#addresses
  }

  learn(addresses: readonly string[]): void {
    this.#addresses = [...new Set([...this.#addresses, ...addresses])]
  }

  /** Aborts all open requests. */
  close(): Promise<void> {
    this.#closed = true
    return this.#dispatcher.destroy()
  }

  async send(outgoing: Outgoing): Promise<Incoming> {
    if (outgoing.body.kind === 'stream') return this.#sendOnce(outgoing)
    const headers = { ...outgoing.headers }
    // The key makes a retry through another agent safe.
    if (outgoing.method === 'POST') headers['idempotency-key'] ??= randomUUID()
    const deadline = Date.now() + this.#retryForMs
    let failure: unknown
    let untrusted = 0
    for (let tries = 1; ; tries++) {
      const at = this.#at
      try {
        const answer = await this.#request({ ...outgoing, headers })
        if (answer.status !== 503) return answer
        const problem = await text(answer.body)
        if (!retryable.test(problem) || Date.now() > deadline)
          return { ...answer, body: Readable.from([Buffer.from(problem)]) }
        failure = new Error('the cluster has no leader')
      } catch (error) {
        outgoing.signal.throwIfAborted()
        failure = error
        if (isCertificateError(error)) untrusted++
        this.#note(`${this.#addressAt(at)} did not respond: ${String(error)}`)
      }
      // A concurrent request may have switched to the next agent already.
      if (this.#at === at) this.#at++
      if (tries % this.#addresses.length !== 0) continue
      // Certificate errors are permanent.
      if (this.#closed || Date.now() > deadline || untrusted === this.#addresses.length)
        throw unreachable(failure)
      untrusted = 0
      await sleep(Math.min(100 * tries, 1000), undefined, { signal: outgoing.signal })
    }
  }

  /** Finds an agent that responds, for a request that must not be sent twice. Throws ProblemError if there is none. */
  async findAgent(signal: AbortSignal): Promise<{ origin: string; dispatcher: Dispatcher }> {
    const body = { kind: 'whole', bytes: undefined } as const
    await text((await this.send({ method: 'GET', path: '/api/v2/version', headers: {}, body, signal })).body)
    return { origin: this.#addressAt(this.#at), dispatcher: this.#dispatcher }
  }

  async #sendOnce(outgoing: Outgoing): Promise<Incoming> {
    const { signal } = outgoing
    await this.findAgent(signal)
    try {
      return await this.#request(outgoing)
    } catch (error) {
      signal.throwIfAborted()
      throw new ProblemError('outcome_unknown', 'The connection was lost during the upload.', {
        cause: error,
      })
    }
  }

  #addressAt(at: number): string {
    return this.#addresses[at % this.#addresses.length] ?? ''
  }

  async #request({ method, path, headers, body, signal }: Outgoing): Promise<Incoming> {
    const origin = this.#addressAt(this.#at)
    const answer = await request(origin + path, {
      method,
      headers,
      body: body.kind === 'whole' ? (body.bytes ?? null) : Readable.from(body.chunks),
      signal,
      dispatcher: this.#dispatcher,
      // A write may have to wait for replication.
      headersTimeout: method === 'GET' ? 15_000 : 60_000,
    })
    return { status: answer.statusCode, headers: answer.headers, body: answer.body }
  }
}

const isCertificateError = (error: unknown) =>
  /CERT|SELF_SIGNED|UNABLE_TO|ERR_TLS|ERR_SSL/.test((error as NodeJS.ErrnoException).code ?? '')

function unreachable(cause: unknown): ProblemError {
  const why = cause instanceof Error ? cause.message : String(cause)
  return new ProblemError('no_leader', `Cannot reach any agent of the cluster (${why}).`, {
    cause,
    hint: isCertificateError(cause)
      ? "The certificate was not issued by this cluster's CA. If the cluster was recreated, add the connection again."
      : 'Check that the agents are running and reachable from this computer.',
  })
}
