// Emulates `protocol.handle` with a loopback server, because Chromium has no `app:` scheme.
import { createHash, X509Certificate } from 'node:crypto'
import http2 from 'node:http2'
import type { AddressInfo } from 'node:net'
import { Readable } from 'node:stream'
import { makeAuthority } from '../../../../cli/testing/certificates.ts'

export type Handler = (request: Request) => Promise<Response>

/** `https://console/x` in Chromium is `app://console/x` for the app, and the other way round. */
export const toApp = (url: string): string => url.replace(/^https:(?=\/\/console(\/|$))/, 'app:')
export const toChromium = (url: string): string => url.replace(/^app:/, 'https:')

/** Serves the host `console`. Returns the Chromium flags that route requests to it. */
export async function serveScheme(handler: Handler): Promise<string[]> {
  const identity = await (await makeAuthority('double')).issue('console')
  const server = http2.createSecureServer(
    { ...identity, settings: { maxConcurrentStreams: 250 } },
    (req, res) => {
      void answer(handler, req, res).catch(() => res.stream.close(http2.constants.NGHTTP2_INTERNAL_ERROR))
    },
  )
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const key = new X509Certificate(identity.cert).publicKey.export({ type: 'spki', format: 'der' })
  return [
    `--host-resolver-rules=MAP console:443 127.0.0.1:${port}`,
    `--ignore-certificate-errors-spki-list=${createHash('sha256').update(key).digest('base64')}`,
  ]
}

async function answer(
  handler: Handler,
  req: http2.Http2ServerRequest,
  res: http2.Http2ServerResponse,
): Promise<void> {
  const hasBody = req.method !== 'GET' && req.method !== 'HEAD'
  const request = new Request(`app://console${req.url}`, {
    method: req.method,
    headers: headersOf(req),
    ...(hasBody ? { body: Readable.toWeb(req) as ReadableStream<Uint8Array>, duplex: 'half' } : {}),
  })
  // electron.d.ts, protocol.handle: "`request.initiatorOrigin` is set to the origin that issued the request".
  const response = await handler(Object.assign(request, initiator(req)))
  res.writeHead(response.status, Object.fromEntries(response.headers))
  if (!response.body) return void res.end()
  const reader = response.body.getReader() as ReadableStreamDefaultReader<Uint8Array>
  // Cancel the response body when the page stops reading.
  res.on('close', () => void reader.cancel().catch(() => undefined))
  for (;;) {
    const { done, value } = await reader.read()
    if (done || res.stream.destroyed) return void res.end()
    if (!res.write(value)) await new Promise((resolve) => res.once('drain', resolve).once('close', resolve))
  }
}

function headersOf({ headers }: http2.Http2ServerRequest): [string, string][] {
  const ordinary = Object.entries(headers).filter(([name]) => !name.startsWith(':'))
  return ordinary.map(([name, value]) => [name, toApp(String(value))])
}

function initiator({ headers }: http2.Http2ServerRequest): { initiatorOrigin?: string } {
  const { origin, 'sec-fetch-site': site } = headers
  if (typeof origin === 'string') return { initiatorOrigin: toApp(origin) }
  if (site === 'none') return {}
  return { initiatorOrigin: site === 'same-origin' ? 'app://console' : 'null' }
}
