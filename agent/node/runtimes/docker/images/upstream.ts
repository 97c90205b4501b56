import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import { Agent, fetch, type Response } from 'undici'
import { z } from 'zod'
import { type ImageReference, ProblemError } from '../../../../../contract/index.ts'
import type { BlobReference, RegistryRow, State } from '../../../../state/state.ts'
import { guarded } from '../../../../net/link-local-guard.ts'
import type { Manifest, Range, ImageSource } from './registry.ts'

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
const hub = 'docker.io'

/** A request other than a read. `body` is called for each try. */
interface Write {
  readonly method: 'HEAD' | 'POST' | 'PUT'
  readonly body?: () => Buffer | AsyncIterable<Buffer>
}

/** The connections and tokens for one registry. They are recreated when its settings change. */
interface Session {
  readonly row: RegistryRow
  readonly dispatcher: Agent
  readonly schemes: readonly string[]
  /** The Authorization header for each repository. */
  readonly tokens: Map<string, string>
  secret: Promise<z.infer<typeof Secret> | null> | undefined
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

  /** The digest that a tag has now. */
  async digestOf(
    { registry, repository, tag = 'latest' }: ImageReference,
    signal?: AbortSignal,
  ): Promise<string> {
    return (await this.#manifest(registry ?? hub, repository, tag, signal)).digest
  }

  manifest(path: string, reference: string): Promise<Manifest> {
    const { host, repository } = decode(path)
    return this.#manifest(host, repository, reference)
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
    host: string,
    repository: string,
    reference: string,
    signal?: AbortSignal,
  ): Promise<Manifest> {
    const response = await this.#ask(host, repository, `manifests/${reference}`, { accept: accepted }, signal)
    const parts: Buffer[] = []
    let bytes = 0
    for await (const chunk of response.body ?? []) {
      bytes += (chunk as Uint8Array).length
      if (bytes > mostManifest)
        throw new ProblemError(
          'invalid_request',
          `Registry ${host} sent an oversized manifest for ${repository}.`,
        )
      parts.push(Buffer.from(chunk as Uint8Array))
    }
    const body = Buffer.concat(parts)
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
    host: string,
    repository: string,
    what: string,
    headers: Record<string, string>,
    signal?: AbortSignal,
    write?: Write,
  ): Promise<Response> {
    const session = this.#session(host)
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
      const authorization = await this.#prove(session, repository, response)
      if (authorization) response = await send(authorization)
    }
    if (write ?? !response.ok) await response.body?.cancel()
    if (response.ok || write?.method === 'HEAD') return response
    throw refusal(session.row, repository, response.status)
  }

  #session(host: string): Session {
    const row = this.#options.state().registries.get(host)
    if (!row) throw new ProblemError('not_found', `Registry ${host} not found.`)
    const known = this.#sessions.get(host)
    if (known?.row.resource_version === row.resource_version) return known
    void known?.dispatcher.close()
    const connect = {
      timeout: 10_000,
      ...(row.ca ? { ca: [row.ca] } : {}),
      rejectUnauthorized: !row.insecure,
    }
    const dispatcher = new Agent({ connect: guarded(connect), headersTimeout: 60_000, bodyTimeout: 60_000 })
    const schemes = row.insecure ? ['https', 'http'] : ['https']
    const created = { row, dispatcher, schemes, tokens: new Map<string, string>(), secret: undefined }
    this.#sessions.set(host, created)
    return created
  }

  async #send(
    { row, dispatcher, schemes }: Session,
    path: string,
    headers: Record<string, string>,
    signal?: AbortSignal,
    write?: Write,
  ): Promise<Response> {
    const host = row.host === hub ? 'registry-1.docker.io' : row.host
    let last: unknown
    for (const scheme of schemes) {
      try {
        // A registry may redirect to external storage. fetch drops our credentials on such a redirect.
        return await fetch(`${scheme}://${host}${path}`, {
          headers,
          dispatcher,
          method: write?.method ?? 'GET',
          // To follow a redirect, fetch would hold the whole body in memory.
          ...(write?.body && { body: write.body(), duplex: 'half', redirect: 'error', window: null }),
          ...(signal ? { signal } : {}),
        })
      } catch (error) {
        signal?.throwIfAborted()
        last = error
      }
    }
    const cause = (last as Error).cause
    const why = cause instanceof Error ? cause.message : String(last)
    throw new ProblemError('node_unreachable', `Registry ${row.host} is unreachable: ${why}`, {
      cause: last,
    })
  }

  /** Returns the Authorization header that answers a challenge, or undefined if there is none to offer. */
  async #prove(session: Session, repository: string, refused: Response): Promise<string | undefined> {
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
      : await this.#bearer(session, repository, challenge, basic)
    if (authorization) session.tokens.set(repository, authorization)
    return authorization
  }

  async #secret(row: RegistryRow): Promise<z.infer<typeof Secret> | null> {
    return row.sealed === null ? null : Secret.parse(JSON.parse(await this.#options.credentials(row)))
  }

  async #bearer(
    { dispatcher, row }: Session,
    repository: string,
    challenge: string,
    basic: string | undefined,
  ): Promise<string | undefined> {
    const part = (name: string) => new RegExp(`${name}="([^"]*)"`).exec(challenge)?.[1]
    const realm = part('realm')
    if (!/^bearer/i.test(challenge) || realm === undefined || !URL.canParse(realm)) return undefined
    const url = new URL(realm)
    // Send the password only over TLS, unless an admin marked the registry as insecure.
    if (url.protocol !== 'https:' && !row.insecure) return undefined
    const service = part('service')
    if (service !== undefined) url.searchParams.set('service', service)
    url.searchParams.set('scope', part('scope') ?? `repository:${repository}:pull`)
    const response = await fetch(url, { dispatcher, headers: basic ? { authorization: basic } : {} })
    const parsed = Token.safeParse(await response.json().catch(() => undefined))
    const token = parsed.data?.token ?? parsed.data?.access_token
    return response.ok && token ? `Bearer ${token}` : undefined
  }
}

function refusal({ host, user }: RegistryRow, repository: string, status: number): ProblemError {
  if (status === 404)
    return new ProblemError('not_found', `Image not found in ${repository} on registry ${host}.`)
  if (status !== 401 && status !== 403)
    return new ProblemError('node_unreachable', `Registry ${host} responded with HTTP ${status}.`)
  const who = user === null ? 'anonymous users' : `user ${user}`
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
