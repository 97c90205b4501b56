import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import { Agent, type Dispatcher, fetch, Response } from 'undici'
import { z } from 'zod'
import { type ImageReference, ProblemError } from '../../../../../contract/index.ts'
import type { BlobReference, RegistryRow, State } from '../../../../state/state.ts'
import { guarded } from '../../../../net/link-local-guard.ts'
import type { Manifest, Range, ImageSource } from './registry.ts'
import { refuseLinkLocal } from '../../../../external-storage/network.ts'

export interface UpstreamOptions {
  readonly state: () => Pick<State, 'registries'>
  /** Decrypts a registry's credentials, locally or through a voter. */
  readonly credentials: (row: RegistryRow) => Promise<string>
}

const Secret = z.object({ user: z.string(), password: z.string() })
const Token = z.object({ token: z.string().optional(), access_token: z.string().optional() })

const accepted = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json',
].join(', ')
const mostManifest = 8 << 20
const maxTokenBytes = 1 << 20
export const hub = 'docker.io'

/** How to reach a registry. */
export interface Route {
  readonly dispatcher: Dispatcher
  /** The next one is tried if there is no connection. */
  readonly origins: readonly string[]
  readonly insecure: boolean
}

/** Returns the URLs of a registry's API, in the order in which Docker tries them. */
export const originsOf = (host: string, insecure: boolean): string[] =>
  (insecure ? ['https', 'http'] : ['https']).map(
    (scheme) => `${scheme}://${host === hub ? 'registry-1.docker.io' : host}`,
  )

/** A registry or its token server has responded with HTTP 429 or 5xx. */
export class RegistryBusy extends ProblemError {
  constructor(host: string, status: number) {
    super('node_unreachable', `Registry ${host} responded with HTTP ${status}.`)
  }
}
const isBusy = (status: number) => status === 429 || status >= 500

/** A request other than a read. `body` is called for each try. */
interface Write {
  readonly method: 'HEAD' | 'POST' | 'PUT'
  readonly body?: () => Buffer | AsyncIterable<Buffer>
}

/** The connections and tokens for one registry. They are recreated when its settings change. */
interface Session extends Route {
  readonly host: string
  /** Absent if no admin has added the registry. */
  readonly row?: RegistryRow
  /** The Authorization header for each repository. */
  readonly tokens: Map<string, string>
  secret?: Promise<z.infer<typeof Secret> | null> | undefined
}

/**
 * Fetches from private registries on behalf of the engine. Credentials and CAs never enter the engine's configuration,
 * so adding a registry needs no restart.
 */
export class Upstream implements ImageSource {
  readonly #options: UpstreamOptions
  readonly #sessions = new Map<string, Session>()

  constructor(options: UpstreamOptions) {
    this.#options = options
  }

  /** Returns the image's path in the loopback registry, or undefined if its registry is not configured. */
  path({ registry, repository }: ImageReference): string | undefined {
    const host = registry ?? hub
    if (!this.#options.state().registries.has(host)) return undefined
    return `upstream/${encodeHost(host)}/${repository}`
  }

  /**
   * Returns the digest that a tag has now. It asks with HEAD, which Docker Hub does not count as a pull. With a `route`,
   * it asks anonymously, and the registry need not be configured. Throws ProblemError.
   */
  async digestOf(
    { registry: host = hub, repository, tag = 'latest' }: ImageReference,
    signal?: AbortSignal,
    route?: Route,
  ): Promise<string> {
    const session = route ? { ...route, host, tokens: new Map<string, string>() } : this.#session(host)
    const head = { method: 'HEAD' } as const
    const response = await this.#ask(
      session,
      repository,
      `manifests/${tag}`,
      { accept: accepted },
      signal,
      head,
    )
    const digest = response.headers.get('docker-content-digest') ?? ''
    if (response.ok && /^sha256:[0-9a-f]{64}$/.test(digest)) return digest
    // Some registries omit the header, or do not implement HEAD.
    if (!response.ok && ![405, 501].includes(response.status))
      throw refusal(session, repository, response.status)
    return (await this.#manifest(session, repository, tag, signal)).digest
  }

  manifest(path: string, reference: string): Promise<Manifest> {
    const { host, repository } = decode(path)
    return this.#manifest(this.#session(host), repository, reference)
  }

  async blob(path: string, digest: string, range?: Range): Promise<{ bytes: number; body: Readable }> {
    const { host, repository } = decode(path)
    const { start = 0, end = Infinity } = range ?? {}
    const whole = start === 0 && end === Infinity
    const headers: Record<string, string> = whole
      ? {}
      : { range: `bytes=${start}-${Number.isFinite(end) ? end : ''}` }
    const response = await this.#ask(host, repository, `blobs/${digest}`, headers)
    const body = response.body ? Readable.fromWeb(response.body) : Readable.from([])
    if (!whole && response.status === 200) {
      body.destroy()
      throw new ProblemError('invalid_request', `Registry ${host} does not support range requests.`)
    }
    const length = Number(response.headers.get('content-length') ?? NaN)
    const total = Number(/\/(\d+)$/.exec(response.headers.get('content-range') ?? '')?.[1] ?? length)
    if (Number.isSafeInteger(total)) return { bytes: total, body }
    body.destroy()
    throw new ProblemError('invalid_request', `Registry ${host} did not report the size of ${digest}.`)
  }

  /** Uploads a blob unless the repository has it (OCI distribution 1.1, "Pushing blobs"). Throws ProblemError. */
  async putBlob(
    { registry = hub, repository }: ImageReference,
    { digest, bytes }: BlobReference,
    body: () => AsyncIterable<Buffer>,
    signal: AbortSignal,
  ): Promise<void> {
    if ((await this.#ask(registry, repository, `blobs/${digest}`, {}, signal, { method: 'HEAD' })).ok) return
    const begun = await this.#ask(registry, repository, 'blobs/uploads/', {}, signal, { method: 'POST' })
    // The location's host is not used, so that the credentials go only to the configured one.
    const { pathname, search } = new URL(begun.headers.get('location') ?? '', begun.url)
    const headers = { 'content-type': 'application/octet-stream', 'content-length': String(bytes) }
    await this.#ask(
      registry,
      repository,
      `${pathname}${search ? `${search}&` : '?'}digest=${digest}`,
      headers,
      signal,
      { method: 'PUT', body },
    )
  }

  /** Stores a manifest under a tag or its digest. Throws ProblemError. */
  async putManifest(
    { registry = hub, repository }: ImageReference,
    reference: string,
    { media_type, body }: Manifest,
    signal: AbortSignal,
  ): Promise<void> {
    await this.#ask(registry, repository, `manifests/${reference}`, { 'content-type': media_type }, signal, {
      method: 'PUT',
      body: () => body,
    })
  }

  async close(): Promise<void> {
    await Promise.all([...this.#sessions.values()].map(({ dispatcher }) => dispatcher.destroy()))
  }

  async #manifest(
    session: Session,
    repository: string,
    reference: string,
    signal?: AbortSignal,
  ): Promise<Manifest> {
    const { host } = session
    const response = await this.#ask(
      session,
      repository,
      `manifests/${reference}`,
      { accept: accepted },
      signal,
    )
    const body = await bodyOf(response, mostManifest)
    if (!body)
      throw new ProblemError(
        'invalid_request',
        `Registry ${host} sent an oversized manifest for ${repository}.`,
      )
    const digest = `sha256:${createHash('sha256').update(body).digest('hex')}`
    if (reference.startsWith('sha256:') && reference !== digest)
      throw new ProblemError(
        'invalid_request',
        `Registry ${host} sent content that does not match ${reference}.`,
      )
    return { digest, media_type: response.headers.get('content-type') ?? '', body }
  }

  /** Sends a request, and authenticates if the registry responds with a challenge. */
  async #ask(
    registry: string | Session,
    repository: string,
    what: string,
    headers: Record<string, string>,
    signal?: AbortSignal,
    write?: Write,
  ): Promise<Response> {
    const session = typeof registry === 'string' ? this.#session(registry) : registry
    const send = async (authorization: string | undefined) =>
      this.#send(
        session,
        what.startsWith('/') ? what : `/v2/${repository}/${what}`,
        { ...headers, ...(authorization ? { authorization } : {}) },
        signal,
        write,
      )
    let response = await send(session.tokens.get(repository))
    if (response.status === 401) {
      const authorization = await this.#prove(session, repository, response, signal)
      if (authorization) response = await send(authorization)
    }
    if (write ?? !response.ok) await response.body?.cancel()
    if (response.ok || write?.method === 'HEAD') return response
    throw refusal(session, repository, response.status)
  }

  #session(host: string): Session {
    const row = this.#options.state().registries.get(host)
    if (!row) throw new ProblemError('not_found', `Registry ${host} not found.`)
    const known = this.#sessions.get(host)
    if (known?.row?.resource_version === row.resource_version) return known
    void known?.dispatcher.close()
    const connect = {
      timeout: 10_000,
      ...(row.ca ? { ca: [row.ca] } : {}),
      rejectUnauthorized: !row.insecure,
    }
    const dispatcher = new Agent({ connect: guarded(connect), headersTimeout: 60_000, bodyTimeout: 60_000 })
    const route = { dispatcher, origins: originsOf(host, row.insecure), insecure: row.insecure }
    const created = { ...route, host, row, tokens: new Map<string, string>() }
    this.#sessions.set(host, created)
    return created
  }

  async #send(
    { host, dispatcher, origins, row }: Session,
    path: string,
    headers: Record<string, string>,
    signal?: AbortSignal,
    write?: Write,
  ): Promise<Response> {
    let last: unknown
    for (const origin of origins) {
      try {
        // A registry may redirect to external storage. fetch drops our credentials on such a redirect.
        return await fetch(`${origin}${path}`, {
          headers,
          dispatcher,
          method: write?.method ?? 'GET',
          redirect: redirectsOf(row),
          // To follow a redirect, fetch would hold the whole body in memory.
          ...(write?.body && { body: write.body(), duplex: 'half', redirect: 'error', window: null }),
          ...(signal ? { signal } : {}),
        })
      } catch (error) {
        signal?.throwIfAborted()
        last = error
      }
    }
    throw unreachable(host, last)
  }

  /** Returns the Authorization header that answers a challenge, or undefined if there is none to offer. */
  async #prove(
    session: Session,
    repository: string,
    refused: Response,
    signal?: AbortSignal,
  ): Promise<string | undefined> {
    const challenge = refused.headers.get('www-authenticate') ?? ''
    await refused.body?.cancel()
    session.secret ??= this.#secret(session.row)
    // A failure is not cached, because the voters may be unreachable only briefly.
    session.secret.catch(() => (session.secret = undefined))
    const secret = await session.secret
    const basic = secret
      ? `Basic ${Buffer.from(`${secret.user}:${secret.password}`).toString('base64')}`
      : undefined
    const authorization = /^basic/i.test(challenge)
      ? basic
      : await this.#bearer(session, repository, challenge, basic, signal)
    if (authorization) session.tokens.set(repository, authorization)
    return authorization
  }

  async #secret(row: RegistryRow | undefined): Promise<z.infer<typeof Secret> | null> {
    return row?.sealed ? Secret.parse(JSON.parse(await this.#options.credentials(row))) : null
  }

  async #bearer(
    { host, dispatcher, insecure, row }: Session,
    repository: string,
    challenge: string,
    basic: string | undefined,
    signal: AbortSignal | null = null,
  ): Promise<string | undefined> {
    const part = (name: string) => new RegExp(`${name}="([^"]*)"`).exec(challenge)?.[1]
    const realm = part('realm')
    if (!/^bearer/i.test(challenge) || realm === undefined || !URL.canParse(realm)) return undefined
    const url = new URL(realm)
    // Send the password only over TLS, unless an admin marked the registry as insecure.
    if (url.protocol !== 'https:' && !insecure) return undefined
    // A proxy would connect to any address.
    await refuseLinkLocal(url.host)
    const service = part('service')
    if (service !== undefined) url.searchParams.set('service', service)
    url.searchParams.set('scope', part('scope') ?? `repository:${repository}:pull`)
    const headers = basic ? { authorization: basic } : {}
    const response = await fetch(url, { dispatcher, headers, signal, redirect: redirectsOf(row) }).catch(
      (error: unknown) => {
        throw unreachable(host, error)
      },
    )
    const body = await bodyOf(response, maxTokenBytes)
    if (isBusy(response.status)) throw new RegistryBusy(host, response.status)
    const parsed = Token.safeParse(await new Response(body).json().catch(() => undefined))
    const token = parsed.data?.token ?? parsed.data?.access_token
    return response.ok && token ? `Bearer ${token}` : undefined
  }
}

/** Any user can name a registry. Only one that an admin has added may send the agent to other addresses. */
const redirectsOf = (row: RegistryRow | undefined) => (row ? 'follow' : 'error')

/** Returns undefined if the body is longer than `maxBytes`. */
async function bodyOf(response: Response, maxBytes: number): Promise<Buffer | undefined> {
  const parts: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of (response.body ?? []) as AsyncIterable<Uint8Array>) {
    bytes += chunk.length
    if (bytes > maxBytes) return undefined
    parts.push(chunk)
  }
  return Buffer.concat(parts)
}

function unreachable(host: string, error: unknown): ProblemError {
  const { cause } = error as Error
  const why = cause instanceof Error ? cause.message : String(error)
  return new ProblemError('node_unreachable', `Registry ${host} is unreachable: ${why}`, { cause: error })
}

function refusal({ host, row }: Session, repository: string, status: number): ProblemError {
  if (isBusy(status)) return new RegistryBusy(host, status)
  if (status === 404)
    return new ProblemError('not_found', `Image not found in ${repository} on registry ${host}.`)
  if (status !== 401 && status !== 403)
    return new ProblemError('node_unreachable', `Registry ${host} responded with HTTP ${status}.`)
  const who = row?.user ? `user ${row.user}` : 'anonymous users'
  return new ProblemError('forbidden', `Registry ${host} denied access to ${repository} for ${who}.`, {
    hint: `Set other credentials: \`submarine image registry set ${host} --user NAME --password-stdin\`.`,
  })
}

/** A repository's name may hold neither ":" nor "[" nor capitals. */
const encodeHost = (host: string) => Buffer.from(host).toString('hex')

function decode(path: string): { host: string; repository: string } {
  const [first = '', ...rest] = path.split('/')
  return { host: Buffer.from(first, 'hex').toString(), repository: rest.join('/') }
}
