import http, { type IncomingMessage } from 'node:http'
import https from 'node:https'
import { Readable } from 'node:stream'
import { ProblemError } from '../../../contract/api/problem.ts'
import { guardedAgent, networkProblem } from '../../external-storage/network.ts'
import type { Remote } from '../../external-storage/remote.ts'
import type { Login } from '../protocol.ts'

export type Reader = Pick<Remote, 'list' | 'children' | 'read'>

/** Presents a URL as a storage with one file. A login is USER:PASSWORD or a bearer token. */
export function openUrl(url: string, login: Login | undefined): { reader: Reader; key: string } {
  const key = new URL(url).pathname.replace(/\/$/, '').split('/').at(-1) || 'download'
  const reader: Reader = {
    async *list(wanted) {
      if (wanted !== key) return
      const { headers } = (await get(url, login)).destroy()
      yield {
        key,
        bytes: Number(headers['content-length'] ?? 0),
        version: headers.etag ?? headers['last-modified'] ?? '',
      }
    },
    children: async function* () {},
    async read(_, range) {
      const response = await get(url, login, range && `bytes=${range.start}-${range.end}`)
      const skipped = response.statusCode === 206 ? 0 : (range?.start ?? 0)
      return {
        bytes: Number(response.headers['content-length'] ?? 0),
        body: Readable.from(after(skipped, response, url)),
      }
    },
  }
  return { reader, key }
}

/** Not every server supports ranges. */
async function* after(skipped: number, response: IncomingMessage, url: string): AsyncGenerator<Buffer> {
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      if (chunk.length > skipped) yield chunk.subarray(skipped)
      skipped = Math.max(0, skipped - chunk.length)
    }
  } catch (error) {
    throw networkProblem(error, url)
  }
}

/** Follows redirects. Only the first server gets the login. */
async function get(first: string, login: Login | undefined, range?: string): Promise<IncomingMessage> {
  const value = login?.value.trim()
  const authorization =
    value && (value.includes(':') ? `Basic ${Buffer.from(value).toString('base64')}` : `Bearer ${value}`)
  for (let url = new URL(first), hops = 0; ; hops++) {
    const headers = {
      'user-agent': 'submarine',
      ...(range && { range }),
      ...(authorization && url.origin === new URL(first).origin && { authorization }),
    }
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      (url.protocol === 'https:' ? https : http)
        .get(url, { headers, agent: guardedAgent(url) }, resolve)
        .on('error', reject),
    ).catch((error: unknown) => Promise.reject(networkProblem(error, url)))
    const {
      statusCode: status = 0,
      headers: { location },
    } = response
    if (status < 300) return response
    response.destroy()
    const next = location && status < 400 && hops < 10 ? URL.parse(location, url.href) : null
    if (!next || !['https:', url.protocol].includes(next.protocol)) throw refusal(first, status, login)
    url = next
  }
}

function refusal(url: string, status: number, login: Login | undefined): ProblemError {
  if (status === 404)
    return new ProblemError('not_found', `${url} was not found (HTTP 404).`, { hint: 'Check the URL.' })
  const access = login
    ? `Check the secret ${login.secret}.`
    : `Store a token with \`submarine secret set NAME --url ${new URL(url).origin}\`.`
  const hint =
    status < 400
      ? 'Use the final URL. Redirects from HTTPS to HTTP are not followed.'
      : [401, 403].includes(status)
        ? access
        : 'Check the URL, or try again later.'
  return new ProblemError(
    'source_failed',
    `Failed to download ${url}: the server answered with HTTP ${status}.`,
    { hint },
  )
}
