// A client for the Hugging Face Hub: https://huggingface.co/docs/hub/api. Needs Node.
import { createHash } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import { type Dispatcher, fetch, type Response } from 'undici'
import { z } from 'zod'
import { retryDelay } from '../api/retry-delay.ts'
import { ProblemError } from '../api/problem.ts'
import { line, Sha256 } from '../grammar/text.ts'
import { HubName, type HubSnapshot, type HubType } from '../mirror/content.ts'
import { parseUntrustedJson } from '../api/untrusted-json.ts'
import { nameOf } from '../trees/path.ts'

const GitId = z.string().regex(/^[0-9a-f]{40}$/)
const Entry = z.object({
  type: z.string(),
  path: line(1024),
  size: z.int().min(0).default(0),
  oid: GitId,
  lfs: z.object({ oid: z.string() }).nullish(),
})
export type HubFile = z.output<typeof Entry>

const Info = z.object({
  id: HubName.optional(),
  sha: GitId,
  private: z.unknown().optional(),
  gated: z.unknown().optional(),
  pipeline_tag: line(100).nullish(),
})

export interface Hub {
  /** The URL, without a trailing slash. */
  readonly url: string
  readonly dispatcher: Dispatcher
  /** The first delay before a failed download continues, in ms. */
  readonly retryMs: number
  /** Called with the wait in ms when the hub limits the rate of requests. */
  readonly onRateLimit?: (ms: number) => void
}

const mostPages = 20
const mostPageBytes = 8 * 1024 ** 2
const mostPageValues = 100_000
/** With the default delays, a download outlasts an outage of five minutes. */
const mostFailures = 10
const maxRateLimits = 3
export const offlineHint =
  'Download the model yourself with `hf download ORG/REPO --local-dir DIR`, then run `submarine model register NAME --from ./DIR`.'

const failed = (detail: string, hint = `Try again. ${offlineHint}`) =>
  new ProblemError('hub_failed', detail, { hint })

export const wrongContent = ({ path }: HubFile): ProblemError =>
  failed(`${path} does not have the size and checksum that the hub lists for it.`)

/** Returns the SHA-256 of a large file. The hub hides it from users who have no access to a gated model. */
export const sha256Of = ({ lfs }: HubFile): string | undefined => Sha256.safeParse(lfs?.oid).data

/** Yields the content of a response from the offset that the request asked for. A server may ignore the range. */
export async function* bodyFrom({ status, body }: Response, start: number): AsyncGenerator<Buffer, void> {
  let skip = status === 206 ? 0 : start
  for await (const chunk of (body ?? []) as AsyncIterable<Uint8Array>) {
    if (skip < chunk.length) yield Buffer.from(chunk.buffer, chunk.byteOffset + skip, chunk.length - skip)
    skip = Math.max(0, skip - chunk.length)
  }
}

/** Returns how long to wait after status 429, in seconds: https://huggingface.co/docs/hub/rate-limits */
function rateLimitSeconds({ headers }: Response): number {
  const reset = /\bt=(\d+)/.exec(headers.get('ratelimit') ?? '')?.[1]
  return Math.min(Math.max(Number(reset ?? headers.get('retry-after')) || 20, 1), 300)
}

/** Reads one repository with one user's token. Its methods throw ProblemError `forbidden`, `not_found` or `hub_failed`. */
export class HubRepository {
  readonly #hub: Hub
  readonly #name: string
  readonly #token: string | undefined
  readonly #signal: AbortSignal
  readonly #type: HubType

  constructor(
    hub: Hub,
    name: string,
    token: string | undefined,
    signal: AbortSignal,
    type: HubType = 'model',
  ) {
    this.#type = type
    this.#hub = hub
    this.#name = name
    this.#token = token
    this.#signal = signal
  }

  /** Returns the name that the hub redirects to, and a revision's commit. A gated repository counts as private. */
  async describe(
    revision: string,
  ): Promise<Pick<HubSnapshot, 'name' | 'commit' | 'private' | 'pipeline_tag'>> {
    const path = `api/${this.#type}s/${this.#name}/revision/${encodeURIComponent(revision)}`
    const info = await this.#parse(await this.#request(path, `Revision ${revision}`), Info)
    return {
      name: info.id ?? this.#name,
      commit: info.sha,
      private: Boolean(info.private || info.gated),
      pipeline_tag: info.pipeline_tag ?? undefined,
    }
  }

  /** Returns the name that the hub redirects to, and its short form if older code can use that, as with `gpt2`. */
  async names(revision: string): Promise<string[]> {
    const short = nameOf(this.#name)
    const [own, other] = await Promise.allSettled([
      this.describe(revision),
      new HubRepository(this.#hub, short, this.#token, this.#signal, this.#type).describe('main'),
    ])
    const name = own.status === 'fulfilled' ? own.value.name : this.#name
    return other.status === 'fulfilled' && other.value.name === name ? [name, short] : [name]
  }

  /** Resolves a branch or tag to its commit, and lists the files of that commit. */
  async list(revision: string): Promise<{ commit: string; files: HubFile[]; private: boolean }> {
    const api = `api/${this.#type}s/${this.#name}`
    const info = await this.#request(
      `${api}/revision/${encodeURIComponent(revision)}`,
      `Revision ${revision}`,
    )
    const { sha: commit, ...access } = await this.#parse(info, Info.omit({ id: true, pipeline_tag: true }))
    const files: HubFile[] = []
    for (let page = 0, query: string | undefined = 'recursive=true'; query; page++) {
      if (page === mostPages) throw failed(`${this.#name} has too many files.`, offlineHint)
      const response = await this.#request(`${api}/tree/${commit}?${query}`, `Commit ${commit}`)
      for (const entry of await this.#parse(response, z.array(Entry)))
        if (entry.type === 'file') files.push(entry)
      // Only the query is used, so that the token stays with this hub.
      query = /\?([^>?]*)>; *rel="next"/.exec(response.headers.get('link') ?? '')?.[1]
    }
    return { commit, files, private: Boolean(access.private || access.gated) }
  }

  /** Throws unless the hub lets this user download the file. Everyone can list the files of a gated model. */
  async checkAccess(commit: string, file: HubFile): Promise<void> {
    await this.#request(this.#pathOf(commit, file), file.path, { method: 'HEAD' })
  }

  /** Yields a file, and continues after interruptions. It throws at the end if the size or digest is wrong. */
  async *download(commit: string, file: HubFile): AsyncGenerator<Buffer> {
    const hash = file.lfs ? createHash('sha256') : createHash('sha1').update(`blob ${file.size}\0`)
    for await (const chunk of this.downloadFrom(commit, file, 0)) {
      hash.update(chunk)
      yield chunk
    }
    if (hash.digest('hex') !== (file.lfs?.oid ?? file.oid)) throw wrongContent(file)
  }

  /** Like `download`, but starts at an offset, and leaves checking the digest to the caller. */
  async *downloadFrom(commit: string, file: HubFile, start: number): AsyncGenerator<Buffer> {
    let at = start
    for (let failures = 0; at < file.size; failures++) {
      const before = at
      let problem = failed(`The download of ${file.path} was interrupted.`)
      try {
        for await (const chunk of this.read(commit, file, at)) {
          if ((at += chunk.length) > file.size) break
          yield chunk
        }
      } catch (error) {
        this.#signal.throwIfAborted()
        if (error instanceof ProblemError) problem = error
      }
      if (at >= file.size) break
      if (at > before) failures = 0
      if (problem.code !== 'hub_failed' || failures === mostFailures) throw problem
      await delay(
        retryDelay(failures, { first: this.#hub.retryMs, longest: 60 * this.#hub.retryMs }),
        undefined,
        { signal: this.#signal },
      )
    }
    if (at !== file.size) throw wrongContent(file)
  }

  /** Yields a file from an offset, without retries or checks. */
  async *read(commit: string, file: HubFile, start: number): AsyncGenerator<Buffer> {
    const headers: Record<string, string> = start ? { range: `bytes=${start}-` } : {}
    yield* bodyFrom(await this.#request(this.#pathOf(commit, file), file.path, { headers }), start)
  }

  #pathOf(commit: string, { path }: HubFile): string {
    return `${this.#type === 'dataset' ? 'datasets/' : ''}${this.#name}/resolve/${commit}/${path.split('/').map(encodeURIComponent).join('/')}`
  }

  /** `fetch` removes the token when it follows a redirect to another origin. */
  async #request(
    path: string,
    what: string,
    { method = 'GET', headers = {}, waits = 0 } = {},
  ): Promise<Response> {
    const { url, dispatcher } = this.#hub
    const token = this.#token && { authorization: `Bearer ${this.#token}` }
    const init = { method, dispatcher, signal: this.#signal }
    const response = await fetch(`${url}/${path}`, {
      ...init,
      headers: { ...headers, ...token, 'accept-encoding': 'identity' },
    }).catch(({ cause }: { cause?: { code?: string } }) => {
      this.#signal.throwIfAborted()
      throw failed(
        `The agent cannot reach ${URL.parse(url)?.host ?? 'its HF_ENDPOINT'} (${cause?.code ?? 'request failed'}).`,
        `An admin can set HF_ENDPOINT or HTTPS_PROXY for the agent. ${offlineHint}`,
      )
    })
    if (response.ok) return response
    await response.body?.cancel().catch(() => undefined)
    const { status } = response
    if (status === 429 && waits < maxRateLimits) {
      const ms = rateLimitSeconds(response) * this.#hub.retryMs
      this.#hub.onRateLimit?.(ms)
      await delay(ms, undefined, { signal: this.#signal })
      return this.#request(path, what, { method, headers, waits: waits + 1 })
    }
    if (status === 429)
      throw failed(
        `The hub limits the rate of requests for ${this.#name} (status 429).`,
        'Set HF_TOKEN for a higher limit, or try again later. The download continues where it stopped.',
      )
    // The hub has granted access if it redirects to its storage. Such a URL expires, and the next request gets a new one.
    if (
      status === 403 &&
      URL.parse(response.url)?.origin !== URL.parse(url)?.origin &&
      !response.headers.has('x-error-code')
    )
      throw failed(`The hub's storage at ${URL.parse(response.url)?.host} refused ${what} with status 403.`)
    if (status === 404)
      throw new ProblemError('not_found', `${what} of ${this.#name} not found on the hub.`, {
        hint: 'Check the repository name and the revision.',
      })
    if (status !== 401 && status !== 403)
      throw failed(`The hub answered with status ${status} for ${this.#name}.`)
    throw new ProblemError(
      'forbidden',
      `The hub denied access to ${this.#name} ${token ? 'with your' : 'without a'} token. The model is gated or private, or does not exist.`,
      { hint: "Accept the model's terms on the hub, then set HF_TOKEN or run `hf auth login`." },
    )
  }

  async #parse<T>({ body }: Response, schema: z.ZodType<T>): Promise<T> {
    try {
      const chunks: Uint8Array[] = []
      let bytes = 0
      for await (const chunk of (body ?? []) as AsyncIterable<Uint8Array>) {
        if ((bytes += chunk.length) > mostPageBytes) break
        chunks.push(chunk)
      }
      return schema.parse(parseUntrustedJson(Buffer.concat(chunks).toString(), mostPageValues))
    } catch {
      throw failed(`The hub sent an invalid file list for ${this.#name}.`)
    }
  }
}
