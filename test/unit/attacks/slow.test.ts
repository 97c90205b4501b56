import { once } from 'node:events'
import { connect as connectHttp2 } from 'node:http2'
import { type AddressInfo, connect, type Server, type Socket } from 'node:net'
import { afterEach, describe, expect, it } from 'vitest'
import { serve, type Served } from '../../../agent/http/testing/served.ts'
import { httpServers } from '../../../agent/http/listeners.ts'

const cleanups: (() => unknown)[] = []
afterEach(async () => {
  for (const end of cleanups.splice(0)) await end()
})

async function open(port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined)
  cleanups.push(() => socket.destroy())
  await once(socket, 'connect')
  return socket
}

/** Sends a byte every 10 ms until the socket closes, and returns the response. */
async function drip(socket: Socket, byte: string): Promise<string> {
  let text = ''
  socket.on('data', (part: Buffer) => (text += part.toString()))
  const timer = setInterval(() => socket.write(byte), 10)
  await new Promise((resolve) => socket.once('close', resolve))
  clearInterval(timer)
  return text
}

describe('attack: slow requests', () => {
  async function listening(): Promise<{ port1: number; port2: number }> {
    const http = httpServers({ head: 100, idle: 100, check: 20 })
    http.handle((_request, response) => void response.end('ok'))
    cleanups.push(() => http.close())
    const port = async (server: Server) => {
      await once(server.listen(0, '127.0.0.1'), 'listening')
      return (server.address() as AddressInfo).port
    }
    return { port1: await port(http.http1), port2: await port(http.http2) }
  }

  it('returns 408 when request headers arrive too slowly', async () => {
    const { port1 } = await listening()
    const socket = await open(port1)
    socket.write('GET / HTTP/1.1\r\nhost: x\r\nx: ')
    expect(await drip(socket, 'a')).toMatch(/^HTTP\/1.1 408/)
  })

  it('the API server closes an idle HTTP/2 connection', async () => {
    const { port2 } = await listening()
    const session = connectHttp2(`http://127.0.0.1:${port2}`)
    cleanups.push(() => session.destroy())
    const answer = session.request({ ':path': '/' })
    answer.resume()
    await once(answer, 'end')
    await once(session, 'close')
  })

  it('sets no total request timeout, so that long uploads can finish', () => {
    expect(httpServers().http1.requestTimeout).toBe(0)
  })

  async function startServer(): Promise<Served> {
    const server = await serve({ http: { bodyMs: 150 } })
    cleanups.push(() => server.close())
    return server
  }
  const head = (host: string, path: string, type: string, more = '') =>
    `POST /api/v2/${path} HTTP/1.1\r\nhost: ${host}\r\ncontent-type: ${type}\r\ncontent-length: 100000\r\n${more}\r\n`

  it('returns 408 when a JSON body arrives too slowly', async () => {
    const server = await startServer()
    const { host, origin } = server
    const sockets = await Promise.all(Array.from({ length: 50 }, () => open(Number(new URL(origin).port))))
    const all = sockets.map((socket) => {
      socket.write(head(host, 'session', 'application/json'))
      return drip(socket, ' ')
    })
    // Other clients are still served.
    expect((await server.fetch('/api/v2/version')).status).toBe(200)
    for (const text of await Promise.all(all)) {
      expect(text).toMatch(/^HTTP\/1.1 408/)
      expect(text).toContain('"code":"too_slow"')
    }
  })

  it('accepts a slow upload only from an authenticated user', async () => {
    const { host, origin, world } = await startServer()
    const port = Number(new URL(origin).port)
    const anonymous = await open(port)
    anonymous.write(head(host, 'blobs', 'application/octet-stream'))
    expect(await drip(anonymous, 'a')).toMatch(/^HTTP\/1.1 401/)
    const slow = await open(port)
    const answer = once(slow, 'data')
    const sent = head(host, 'blobs', 'application/octet-stream', `authorization: Bearer ${world.logIn()}\r\n`)
    slow.write(sent.replace('100000', '30'))
    for (let at = 0; at < 30; at++) {
      slow.write('a')
      await new Promise((resolve) => setTimeout(resolve, 10))
    }
    expect(String((await answer)[0])).toMatch(/^HTTP\/1.1 201/)
  })
})
