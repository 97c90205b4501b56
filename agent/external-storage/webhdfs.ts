// The WebHDFS REST API: https://hadoop.apache.org/docs/stable/hadoop-project-dist/hadoop-hdfs/WebHDFS.html
import { randomUUID } from 'node:crypto'
import http, { type IncomingMessage } from 'node:http'
import https from 'node:https'
import { pipeline, type Readable } from 'node:stream'
import { z } from 'zod'
import { ProblemError } from '../../contract/api/problem.ts'
import { errorCode, guardedAgent, networkProblem } from './network.ts'
import { type Driver, explainRefusal, missingFile, type Refusal } from './driver.ts'
import type { Connection, RemoteFile } from './remote.ts'

const maxJsonBytes = 16 * 1024 ** 2

const FileStatus = z.object({
  pathSuffix: z.string(),
  type: z.string(),
  length: z.int().min(0),
  modificationTime: z.number(),
})
const Status = z.object({ FileStatus })
const Listing = z.object({
  DirectoryListing: z.object({
    partialListing: z.object({ FileStatuses: z.object({ FileStatus: z.array(FileStatus) }) }),
    remainingEntries: z.int(),
  }),
})
const Failure = z.object({ RemoteException: z.object({ exception: z.string() }) })

type Parameters = Record<string, string> & { op: string }
type SendArguments = [method: string, url: URL, body?: Readable]
type Send = (...request: SendArguments) => Promise<IncomingMessage>
type Server = Pick<Connection, 'id' | 'url' | 'credentials'>

export function openWebHdfs(connection: Connection): Driver {
  const agent = guardedAgent(connection.url, connection.ca)
  const api = new WebHdfs(connection, (...request) => sendToStorage(agent, ...request))
  const remove = (key: string) => api.call('DELETE', key, { op: 'DELETE' })
  const find = (key: string) =>
    api.status(key).catch((error: unknown) => {
      if ((error as Refusal).code !== 'FileNotFoundException') throw error
      return undefined
    })
  return {
    explain: (error, key) => explainRefusal(connection, key, error, error as Refusal),
    check: async () => void (await api.status('')),
    async *list(key) {
      const status = await find(key)
      if (status) yield* walk(api, key, status)
    },
    async *children(key) {
      if ((await find(key))?.type !== 'DIRECTORY') return
      for await (const { pathSuffix, type, length } of entriesOf(api, key))
        yield { name: pathSuffix, type: type === 'DIRECTORY' ? 'directory' : 'file', bytes: length }
    },
    async read(key, range) {
      const { type, length } = await api.status(key)
      if (type !== 'FILE') throw missingFile(connection, key)
      const part = range && { offset: `${range.start}`, length: `${range.end - range.start + 1}` }
      return { bytes: length, body: await api.transfer(key, { op: 'OPEN', ...part }) }
    },
    async write(key, body) {
      // HDFS shows a file while it is being written.
      const partial = `${key}.${randomUUID()}.partial`
      try {
        ;(await api.transfer(partial, { op: 'CREATE' }, body)).resume()
        await api.call('PUT', partial, { op: 'RENAME', destination: `/${key}`, renameoptions: 'OVERWRITE' })
      } catch (error) {
        await remove(partial).catch(() => undefined)
        throw error
      }
    },
    delete: async (key) => void (await remove(key)),
  }
}

async function* walk(
  api: WebHdfs,
  key: string,
  status: z.output<typeof FileStatus>,
): AsyncGenerator<RemoteFile> {
  if (status.type === 'FILE') yield { key, bytes: status.length, version: `${status.modificationTime}` }
  if (status.type !== 'DIRECTORY') return
  for await (const entry of entriesOf(api, key))
    yield* walk(api, key ? `${key}/${entry.pathSuffix}` : entry.pathSuffix, entry)
}

export async function* entriesOf(api: WebHdfs, key: string) {
  let after: string | undefined = ''
  while (after !== undefined) {
    const answer = await api.call('GET', key, { op: 'LISTSTATUS_BATCH', ...(after && { startAfter: after }) })
    const { partialListing, remainingEntries } = Listing.parse(answer).DirectoryListing
    const entries = partialListing.FileStatuses.FileStatus
    yield* entries
    after = remainingEntries > 0 ? entries.at(-1)?.pathSuffix : undefined
  }
}

export class WebHdfs {
  readonly #connection: Server
  readonly #send: Send

  /** `send` throws for an error status, and does not follow redirects. */
  constructor(connection: Server, send: Send) {
    this.#connection = connection
    this.#send = send
  }

  async status(key: string) {
    return Status.parse(await this.call('GET', key, { op: 'GETFILESTATUS' })).FileStatus
  }

  async call(method: string, key: string, parameters: Parameters): Promise<unknown> {
    return readJson(await this.#send(method, this.#url(key, parameters)))
  }

  /** Reads a file, or writes `body`. The NameNode redirects both to a DataNode. */
  async transfer(key: string, parameters: Parameters, body?: Readable): Promise<IncomingMessage> {
    const method = body ? 'PUT' : 'GET'
    const first = this.#url(key, parameters)
    const answer = await this.#send(method, first)
    // An HttpFS gateway sends the file itself.
    if (!body && answer.statusCode === 200) return answer
    const target = new URL(answer.resume().headers.location ?? '')
    const refused = (cause: string) =>
      new ProblemError('source_failed', `Storage ${this.#connection.id} redirected to a DataNode. ${cause}`, {
        hint: 'Set dfs.datanode.hostname to a name that the nodes can reach, or use an HttpFS gateway.',
      })
    if (target.protocol !== first.protocol) throw refused('The DataNode uses another protocol.')
    return this.#send(method, target, body).catch((error: unknown) => {
      throw errorCode(error) ? refused(networkProblem(error, target).message) : error
    })
  }

  #url(key: string, parameters: Parameters): URL {
    const { url, credentials } = this.#connection
    const base = url.replace(/(\/webhdfs\/v1)?\/?$/, '')
    const target = new URL(`${base}/webhdfs/v1/${key.split('/').map(encodeURIComponent).join('/')}`)
    target.search = new URLSearchParams(parameters).toString()
    if (credentials.delegation_token) target.searchParams.set('delegation', credentials.delegation_token)
    else if (credentials.user) target.searchParams.set('user.name', credentials.user)
    return target
  }
}

/** Throws a Refusal for an error status. */
async function sendToStorage(agent: http.Agent, ...[method, url, body]: SendArguments) {
  const answer = await send(url, { method, agent }, body)
  const status = answer.statusCode ?? 0
  if (status < 300 || status === 307) return answer
  const failure = Failure.safeParse(await readJson(answer).catch(() => undefined))
  throw Object.assign(new Error(`HTTP ${status}`), { status, code: failure.data?.RemoteException.exception })
}

/** Sends one request. Node's `fetch` fails on a DataNode's response to a streamed upload. */
export function send(
  url: URL,
  options: https.RequestOptions & { headers?: http.OutgoingHttpHeaders },
  body?: Readable,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const headers = { ...(body && { 'content-type': 'application/octet-stream' }), ...options.headers }
    const { request } = url.protocol === 'https:' ? https : http
    const sent = request(url, { ...options, headers }, resolve).on('error', reject)
    if (body) pipeline(body, sent, (error) => error && reject(error))
    else sent.end()
  })
}

export async function readJson(answer: IncomingMessage): Promise<unknown> {
  const parts: Buffer[] = []
  let bytes = 0
  for await (const part of answer as AsyncIterable<Buffer>) {
    if ((bytes += part.length) > maxJsonBytes) throw new Error('The response is too large.')
    parts.push(part)
  }
  return bytes ? JSON.parse(Buffer.concat(parts).toString()) : undefined
}
