import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { get } from 'node:https'
import { connect, type Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { beforeEach, describe, expect, it, vi } from 'vitest'
import { limits } from '../../contract/index.ts'
import { RateLimited } from '../api/access/back-off.ts'
import { createCa } from '../pki/crypto/ca.ts'
import { echo, Rig, type TestReplica } from './testing/rig.ts'

let rig: Rig
beforeEach(async () => {
  rig = await Rig.start()
  rig.endpoint('ana/chat')
})

const url = '/endpoints/ana/chat'
const soon = { interval: 5, timeout: 4000 }
const manual = () => undefined
const nextRequest = ({ server }: TestReplica) =>
  once(server, 'request') as Promise<[IncomingMessage, ServerResponse]>

/** Starts a stream whose first event has reached the client. */
async function stream(init: Parameters<Rig['fetch']>[1] = {}) {
  const replica = await rig.replica('ana/chat', (_, response) => response.write('data: 1\n\n'))
  const [[, upstream], response] = await Promise.all([nextRequest(replica), rig.fetch(url, init)])
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
  expect((await reader.read()).value).toBe('data: 1\n\n')
  return { replica, upstream, response, reader }
}

describe('requests', () => {
  it('forwards a request to a model server with the user name, but no credentials or path prefix', async () => {
    await rig.replica('ana/chat')
    const forged = { 'submarine-user': 'admin', submarine_user: 'admin', 'x-forwarded-prefix': '/x' }
    const secret = { cookie: 'a=b', 'x-api-key': 'k', 'proxy-authorization': 'p' }
    const hop = { connection: 'close, x-hop, submarine-user', 'x-hop': '1', 'accept-encoding': 'gzip' }
    const { text } = await rig.raw(`${url}/a%2Fb?c=d`, { ...forged, ...secret, ...hop, 'x-own': '1' })
    expect(JSON.parse(text)).toEqual({
      method: 'GET',
      url: '/a%2Fb?c=d',
      body: '',
      headers: {
        host: `127.0.0.1:${rig.port}`,
        connection: 'keep-alive',
        'submarine-user': 'ana',
        'x-forwarded-prefix': url,
        'x-forwarded-proto': 'http',
        'x-own': '1',
      },
    })
    await expect
      .poll(() => rig.metered, soon)
      .toMatchObject([{ user: 'ana', endpoint: 'ana/chat', status: 200 }])
    expect(rig.demand).toEqual({ begun: 1, inFlight: 0 })
  })

  it('prevents URL path traversal from one serving endpoint to another', async () => {
    rig.endpoint('ben/secret')
    await rig.replica('ana/chat')
    const secret = await rig.replica('ben/secret')
    const forwardedPath = async (path: string) => {
      const { status, text } = await rig.raw(path)
      return status === 200 ? (JSON.parse(text) as { url: string }).url : status
    }
    expect(await forwardedPath(`${url}/../../ben/secret/`)).toBe('/../../ben/secret/')
    expect([await forwardedPath(url), await forwardedPath(`${url}?a=1`)]).toEqual(['/', '/?a=1'])
    for (const path of [`${url}%2F..%2Fx`, '/endpoints/../ben/secret', `http://x${url}`, '/api/v2/me'])
      expect(await forwardedPath(path)).toBe(404)
    for (const byte of '\t\f\0\x7f')
      await expect.poll(rig.open(`GET ${url}/${byte}`).received, soon).toContain('HTTP/1.1 400')
    expect(secret.requests).toEqual([])
  })

  it('adds a Content-Length when forwarding a chunked request to a model server', async () => {
    await rig.replica('ana/chat')
    const parts = Array.from({ length: 40 }, (_, at) => String(at).repeat(5000))
    const body = ReadableStream.from(parts.map((part) => Buffer.from(part)))
    const response = await rig.fetch(url, { method: 'DELETE', body, duplex: 'half' })
    expect(await response.json()).toMatchObject({
      body: parts.join(''),
      headers: { 'content-length': '350000' },
    })
  })

  it('answers two pipelined HTTP requests in order, but disconnects a client that sends 50', async () => {
    await rig.replica('ana/chat')
    const two = rig.open(`GET ${url}/1`)
    two.socket.write(rig.head(`GET ${url}/2`))
    await expect.poll(two.received, soon).toMatch(/"url":"\/1"[^]*"url":"\/2"/)
    for (const more of [rig.head(`GET ${url}`).repeat(50), rig.head(`GET ${url}`, ...webSocket)]) {
      const { socket } = rig.open('GET /endpoints/ana/unknown')
      socket.write(more)
      await new Promise((resolve) => socket.once('close', resolve))
    }
  })

  it('uses a renewed TLS certificate at the inference gateway, and a site certificate for its name', async () => {
    const first = await createCa('first')
    const renewed = await createCa('renewed')
    await rig.listener.listen('127.0.0.1', 0, first)
    const served = async (servername = '') => {
      const options = {
        port: rig.listener.ports.tls,
        host: '127.0.0.1',
        servername,
        rejectUnauthorized: false,
        agent: false,
      }
      const [answer] = (await once(get(options), 'response')) as [IncomingMessage]
      return JSON.stringify((answer.resume().socket as TLSSocket).getPeerCertificate().subject)
    }
    expect(await served()).toContain('first')
    rig.listener.reload(renewed)
    expect(await served()).toContain('renewed')
    rig.siteCertificates['ml.lab'] = first
    expect(await served('ml.lab')).toContain('first')
    expect(await served('other.lab')).toContain('renewed')
  })
})

describe('responses', () => {
  it('sandboxes model server responses in browsers, and strips cookies and host-wide headers', async () => {
    const hostile = ['set-cookie', 'clear-site-data', 'strict-transport-security', 'alt-svc']
    hostile.push('service-worker-allowed', 'access-control-allow-credentials')
    const overridden = ['content-security-policy', 'x-accel-buffering', 'submarine-revision', 'x-own']
    await rig.replica('ana/chat', (_, response) => {
      for (const name of [...hostile, ...overridden]) response.setHeader(name, 'x')
      response.writeHead(418).end('<script>')
    })
    const { status, headers } = await rig.raw(url)
    expect([status, hostile.filter((name) => name in headers)]).toEqual([418, []])
    expect(overridden.map((name) => headers[name])).toEqual(["sandbox; default-src 'none'", 'no', '1', 'x'])
    expect(headers['x-content-type-options']).toBe('nosniff')
  })

  it("blocks a redirect that would leak the caller's X-API-Key to another host", async () => {
    await rig.replica('ana/chat', (_, response) => response.writeHead(307, { location: '//thief' }).end())
    expect((await rig.raw(url)).headers.location).toBe('//thief')
    const { status, headers } = await rig.raw(url, { 'x-api-key': rig.keys['ana'] ?? '' })
    expect([status, headers.location]).toEqual([502, undefined])
  })

  it('streams each server-sent event from a model server without buffering', async () => {
    const { upstream, reader } = await stream()
    expect(rig.demand.inFlight).toBe(1)
    upstream.end('data: [DONE]\n\n')
    expect((await reader.read()).value).toBe('data: [DONE]\n\n')
    expect((await reader.read()).done).toBe(true)
  })

  it("aborts the client's response when the model server disconnects mid-stream", async () => {
    const { upstream, reader } = await stream()
    upstream.destroy()
    await expect(reader.read()).rejects.toThrow()
    await expect.poll(() => rig.metered[0]?.status, soon).toBe(502)
  })

  it('applies backpressure to a model server when the client reads slowly', async () => {
    let written = 0
    const piece = Buffer.alloc(1024 ** 2)
    const replica = await rig.replica('ana/chat', (_, response) => {
      const write = () => (++written < 64 ? response.write(piece, write) : response.end())
      write()
    })
    const { socket } = rig.open(`GET ${url}`, 'connection: close')
    socket.removeAllListeners('data').pause()
    await nextRequest(replica)
    // These requests take enough time for a gateway without backpressure to read the whole response.
    for (let count = 0; count < 40; count++) await rig.raw('/')
    expect(written).toBeLessThan(32)
    await once(socket.resume(), 'close')
    expect(written).toBe(64)
  })

  it.each([
    ['garbage', 'no HTTP at all\r\n\r\n'],
    ['endless headers', `HTTP/1.1 200 OK\r\n${'a: b\r\n'.repeat(20_000)}`],
    ['an invalid status', 'HTTP/1.1 099 X\r\ncontent-length: 0\r\n\r\n'],
    [
      'an unrequested protocol upgrade',
      'HTTP/1.1 101 X\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n',
    ],
    [
      'both Content-Length and Transfer-Encoding',
      'HTTP/1.1 200 OK\r\ncontent-length: 1\r\ntransfer-encoding: chunked\r\n\r\n',
    ],
    [
      'a header that Node refuses',
      'HTTP/1.1 200 OK\r\ncontent-length: 1\r\ncontent-disposition: \xff\r\n\r\nx',
    ],
  ])('returns 502 if a model server sends %s', async (_, bytes) => {
    await rig.replica('ana/chat', ({ socket }) => socket.write(bytes, 'latin1'))
    const response = await rig.fetch(url)
    expect([response.status, await response.json()]).toMatchObject([
      502,
      { error: { code: 'replica_failed' } },
    ])
  })
})

describe('client disconnects', () => {
  it("cancels a model server's streaming response when the client disconnects", async () => {
    const { upstream, reader } = await stream()
    await Promise.all([once(upstream, 'close'), reader.cancel()])
    await expect.poll(() => [rig.metered[0]?.status, rig.demand.inFlight], soon).toEqual([499, 0])
  })

  it('cancels an inference request without a retry when the client disconnects', async () => {
    const replica = await rig.replica('ana/chat', manual)
    const { socket } = rig.open(`POST ${url}`, 'content-length: 0')
    const [, upstream] = await nextRequest(replica)
    socket.destroy()
    await once(upstream, 'close')
    await expect.poll(() => [rig.metered[0]?.status, rig.connects.length], soon).toEqual([499, 1])
  })
})

const webSocket = ['connection: Upgrade', 'upgrade: websocket', 'sec-websocket-key: k']

describe('WebSockets', () => {
  async function connected() {
    const { server } = await rig.replica('ana/chat')
    const client = rig.open(`GET ${url}/ws`, ...webSocket)
    const [request, upstream] = (await once(server, 'upgrade')) as [IncomingMessage, Socket]
    const accept = 'sec-websocket-accept: a\r\nset-cookie: a=b'
    upstream.write(`HTTP/1.1 101 OK\r\nconnection: upgrade\r\nupgrade: websocket\r\n${accept}\r\n\r\nhello `)
    upstream.on('error', manual).pipe(upstream)
    await expect.poll(client.received, soon).toContain('hello')
    return { client, request, upstream }
  }

  it('proxies WebSocket data both ways until the client disconnects', async () => {
    const { client, request, upstream } = await connected()
    expect(request.headers).toMatchObject({ 'sec-websocket-key': 'k', 'submarine-user': 'ana' })
    client.socket.write('again')
    await expect
      .poll(client.received, soon)
      .toMatch(/^HTTP\/1.1 101 [^]*accept: a\r\n[^]*\r\n\r\nhello again$/)
    expect([client.received().includes('cookie'), rig.demand.inFlight]).toEqual([false, 1])
    client.socket.destroy()
    await once(upstream, 'close')
    await expect.poll(() => rig.metered[0]?.status, soon).toBe(101)
  })

  it("closes a client's WebSocket when the model server closes it or the API key is revoked", async () => {
    const first = await connected()
    first.upstream.destroy()
    await once(first.client.socket, 'close')
    const { client, upstream } = await connected()
    rig.change(({ tokens }) => ({ tokens: tokens.clear() }))
    await Promise.all([once(client.socket, 'close'), once(upstream, 'close')])
  })

  it('returns an HTTP error when the model server or the inference gateway rejects a WebSocket', async () => {
    await rig.replica('ana/chat', (_, response) => response.writeHead(403).end('no'))
    for (const [path, status] of [
      [url, 403],
      ['/endpoints/ben/none', 404],
    ] as const) {
      const { socket, received } = rig.open(`GET ${path}`, ...webSocket)
      await once(socket, 'close')
      expect(received()).toContain(`HTTP/1.1 ${status}`)
    }
  })
})

describe('access', () => {
  it('rejects cookie authentication at the inference gateway', async () => {
    const login = rig.world.logIn('ana')
    const byCookie = await rig.raw(url, { authorization: '', cookie: `submarine_login=${login}` })
    expect([byCookie.status, byCookie.headers['www-authenticate']]).toEqual([401, 'Bearer'])
  })

  it("returns the same 404 for another user's private endpoint and a missing one", async () => {
    const answer = async () => {
      const response = await rig.fetch('/endpoints/ana/secret/invocations', { as: 'ben' })
      return [response.status, await response.json()]
    }
    const missing = await answer()
    expect(missing).toMatchObject([404, { error_code: 'RESOURCE_DOES_NOT_EXIST' }])
    rig.endpoint('ana/secret')
    expect([await answer(), rig.demand.begun]).toEqual([missing, 0])
  })

  it('asks the Raft leader about an inference API key only if the local node does not know it', async () => {
    await rig.replica('ana/chat')
    const before = rig.world.log.state
    const key = rig.world.apiToken('ana')
    const after = rig.world.log.state
    rig.change(() => before)
    const barrier = vi
      .spyOn(rig.world.cluster, 'barrier')
      .mockImplementation(async () => rig.change(() => after))
    expect([(await rig.fetch(url)).status, barrier.mock.calls.length]).toEqual([200, 0])
    expect([(await rig.fetch(url, { as: key })).status, barrier.mock.calls.length]).toEqual([200, 1])
  })

  it('prevents inference requests with invalid API keys from flooding the Raft leader', async () => {
    const barrier = vi.spyOn(rig.world.cluster, 'barrier')
    const began = performance.now()
    await Promise.all(Array.from({ length: 50 }, (_, at) => rig.fetch(url, { as: `wrong-${at}` })))
    expect(barrier.mock.calls.length).toBeLessThanOrEqual(2 + (performance.now() - began) / 100)
  })

  it('ends a streaming inference response when the caller loses access to the endpoint', async () => {
    rig.endpoint('ana/chat', { visibility: 'everyone' })
    const { reader, upstream } = await stream({ as: 'ben' })
    rig.endpoint('ana/chat')
    await Promise.all([expect(reader.read()).rejects.toThrow(), once(upstream, 'close')])
  })

  it('allows CORS requests with an API key, but not with browser credentials', async () => {
    const preflight = {
      'access-control-request-method': 'POST',
      'access-control-request-headers': 'authorization',
    }
    const { status, headers } = await rig.fetch(url, { method: 'OPTIONS', as: 'none', headers: preflight })
    const allowed = ['origin', 'headers', 'credentials'].map((name) =>
      headers.get(`access-control-allow-${name}`),
    )
    expect([status, ...allowed]).toEqual([204, '*', 'authorization', null])
  })
})

describe('limits', () => {
  const maxBytes = limits.gatewayBodyBytes

  it.each([
    ['/invocations', /{"error_code":"BAD_REQUEST","message":"The request body is larger than 64 ?MiB/],
    ['/v2/models/m/infer', /{"error":"The request body/],
    ['/v1/completions', /{"error":{"message":"The request.*"type":"invalid_request_error","param":null/],
  ])(
    'rejects an oversized inference request to %s in the error format that its clients expect',
    async (path, error) => {
      const { received } = rig.open(`POST ${url}${path}`, `content-length: ${maxBytes + 1}`)
      await expect.poll(received, soon).toMatch(error)
      expect(received()).toContain('HTTP/1.1 413')
    },
  )

  it('rejects an oversized chunked request before the model server receives it', async () => {
    const replica = await rig.replica('ana/chat')
    const { socket, received } = rig.open(`POST ${url}`, 'transfer-encoding: chunked')
    socket.write(`${(maxBytes + 1).toString(16)}\r\n`)
    await new Promise((resolve) => socket.write(Buffer.alloc(maxBytes + 1), resolve))
    await expect.poll(received, soon).toContain('HTTP/1.1 413')
    expect(replica.requests).toEqual([])
  })

  it("limits a user's concurrent large inference requests without blocking other requests", async () => {
    rig.endpoint('ana/chat', { visibility: 'everyone' })
    await rig.replica('ana/chat', echo)
    const count = limits.gatewayBufferBytesPerUser / maxBytes
    const slow = Array.from({ length: count }, () =>
      rig.open(`POST ${url}`, `content-length: ${maxBytes}`, 'expect: 100-continue'),
    )
    await expect.poll(() => slow.every(({ received }) => received()), soon).toBe(true)
    const status = async (as: string, size: number) =>
      (await rig.fetch(url, { as, json: 'x'.repeat(size) })).status
    expect([await status('ana', 500_000), await status('ana', 10), await status('ben', 500_000)]).toEqual([
      429, 200, 200,
    ])
    slow[0]?.socket.destroy()
    await expect.poll(() => status('ana', 500_000), soon).toBe(200)
  })

  it('closes inference gateway connections above the limit per IP address', async () => {
    const within = []
    for (let count = 0; count < limits.gatewayConnectionsPerAddress; count++) {
      const socket = connect(rig.port, '127.0.0.1').on('error', manual)
      await once(socket, 'connect')
      within.push(socket)
    }
    await expect(rig.raw('/')).rejects.toThrow()
    within[0]?.destroy()
    await expect.poll(async () => (await rig.raw('/')).status, soon).toBe(404)
  })

  it('returns 429 for a rate-limited request without scaling its endpoint up from zero', async () => {
    rig.limited = new RateLimited('Too many tokens.', 7)
    const { status, headers } = await rig.fetch(url)
    expect([status, headers.get('retry-after'), rig.demand.begun]).toEqual([429, '7', 0])
  })
})

it('lets active responses finish at gateway shutdown, and returns 503 for requests that are still queued', async () => {
  rig.endpoint('ana/idle')
  const { upstream, reader } = await stream()
  const held = rig.fetch('/endpoints/ana/idle')
  await expect.poll(() => rig.demand.inFlight, soon).toBe(2)
  const closed = rig.listener.close(1500)
  upstream.end('last')
  expect([(await reader.read()).value, (await reader.read()).done]).toEqual(['last', true])
  expect((await held).status).toBe(503)
  await closed
})

describe('invoke', () => {
  const invoke = (signal = new AbortController().signal) =>
    rig.listener.invoke(
      rig.keys['ana'] ?? '',
      'ana/chat',
      { method: 'POST', path: '/x', contentType: 'application/json', body: '{"a":"é"}' },
      signal,
    )

  it("streams a serving endpoint's response without splitting UTF-8 characters", async () => {
    const replica = await rig.replica('ana/chat', manual)
    const events = invoke()
    const first = events.next()
    const [request, upstream] = await nextRequest(replica)
    expect([request.url, request.headers['content-length']]).toEqual(['/x', '10'])
    upstream.writeHead(201, { 'content-type': 'text/html' }).write(Buffer.from('a好').subarray(0, 2))
    expect((await first).value).toEqual({ type: 'response', status: 201, content_type: 'text/html' })
    expect((await events.next()).value).toEqual({ type: 'text', text: 'a' })
    upstream.end(Buffer.from('好').subarray(1))
    expect(await Array.fromAsync(events)).toEqual([{ type: 'text', text: '好' }])
  })

  it('fails a call to a serving endpoint if the caller cancels or the response is truncated', async () => {
    const replica = await rig.replica('ana/chat', (_, response) => response.write('a'))
    const abort = new AbortController()
    for (const end of [() => abort.abort(), (upstream: ServerResponse) => upstream.destroy()]) {
      const events = invoke(abort.signal.aborted ? undefined : abort.signal)
      const [[, upstream]] = await Promise.all([nextRequest(replica), events.next(), events.next()])
      end(upstream)
      await Promise.all([expect(events.next()).rejects.toThrow('ended early'), once(upstream, 'close')])
    }
  })
})
