// Authenticated requests to the ResourceManager, the NodeManagers and WebHDFS.
import type { IncomingMessage } from 'node:http'
import { Readable } from 'node:stream'
import { networkProblem } from '../../external-storage/network.ts'
import { readJson, send, WebHdfs } from '../../external-storage/webhdfs.ts'
import type { Connection } from '../../../contract/submitter.ts'
import type { Settings } from './settings.ts'
import { negotiate } from './spnego.ts'

export class HadoopError extends Error {
  readonly status: number
  constructor(url: URL, status: number, detail = '') {
    super(`${url.host} refused the request (HTTP ${status}). ${detail.slice(0, 1000)}`.trim())
    this.status = status
  }
}

/** Rethrows every error except HTTP 404. */
export function ignoreMissing(error: unknown): undefined {
  if (error instanceof HadoopError && error.status === 404) return undefined
  throw error
}

type Failure = { diagnostics?: string; RemoteException?: { message?: string } } | undefined

export class Hadoop {
  readonly hdfs: WebHdfs
  readonly #connection: Connection
  readonly #settings: Settings
  /** Login cookies by origin. */
  readonly #cookies = new Map<string, string>()

  constructor(connection: Connection, settings: Settings) {
    this.#connection = connection
    this.#settings = settings
    this.hdfs = new WebHdfs({ id: 'HDFS', url: settings.webhdfs, credentials: {} }, this.request)
  }

  /** Calls the ResourceManager. */
  async yarn<T>(method: string, path: string, body?: object): Promise<T> {
    const json = body && JSON.stringify(body)
    let answer = await this.request(method, new URL(this.#settings.url.replace(/\/?$/, path)), json)
    // A standby redirects to the active ResourceManager.
    if (answer.statusCode === 307)
      answer = await this.request(method, new URL(answer.resume().headers.location ?? ''), json)
    return (await readJson(answer)) as T
  }

  /** Sends a file or JSON text. Throws HadoopError for an error status. */
  readonly request = async (method: string, url: URL, body?: Readable | string): Promise<IncomingMessage> => {
    const { principal, user } = this.#settings
    if (!principal) url.searchParams.set('user.name', user)
    let answer = await this.#send(method, url, body)
    if (answer.statusCode === 401 && principal && !(body instanceof Readable)) {
      answer.resume()
      this.#cookies.set(url.origin, await negotiate(url, this.#connection))
      answer = await this.#send(method, url, body)
    }
    const status = answer.statusCode ?? 0
    if (status < 300 || status === 307) return answer
    const failure = (await readJson(answer).catch(() => undefined)) as Failure
    if (status === 401)
      throw new HadoopError(url, status, 'Use --principal and --keytab to log in with Kerberos.')
    throw new HadoopError(url, status, failure?.diagnostics ?? failure?.RemoteException?.message)
  }

  #send(method: string, url: URL, body?: Readable | string): Promise<IncomingMessage> {
    const cookie = this.#cookies.get(url.origin)
    const isJson = typeof body === 'string'
    const headers = {
      accept: 'application/json, */*;q=0.1',
      // Hadoop's optional CSRF filter only requires that this header exists.
      'x-xsrf-header': '1',
      ...(cookie && { cookie }),
      ...(isJson && { 'content-type': 'application/json' }),
    }
    const signal = AbortSignal.timeout(body ? 300_000 : 40_000)
    return send(
      url,
      { method, headers, signal, ca: this.#settings.ca },
      isJson ? Readable.from(body) : body,
    ).catch((error: unknown) => {
      throw networkProblem(signal.aborted ? { code: 'ETIMEDOUT' } : error, url)
    })
  }
}
