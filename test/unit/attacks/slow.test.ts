import { once } from 'node:events'
import { connect as connectHttp2 } from 'node:http2'
import { type AddressInfo, connect, type Server, type Socket } from 'node:net'
import { afterEach, describe, expect, it } from 'vitest'
import { serve, type Served } from '../../../agent/http/testing/served.ts'
import { httpServers } from '../../../agent/http/listeners.ts'

const ends: (() => unknown)[] = []
afterEach(async () => {
  for (const end of ends.splice(0)) await end()
})

async function open(port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined)
  ends.push(() => socket.destroy())
  await once(socket, 'connect')
  return socket
}

/** Sends a byte now and then for as long as anybody listens; answers what came back. */
async function drip(socket: Socket, byte: string): Promise<string> {
  let text = ''
  socket.on('data', (part: Buffer) => (text += part.toString()))
  const timer = setInterval(() => socket.write(byte), 10)
  await new Promise((resolve) => socket.once('close', resolve))
  clearInterval(timer)
  return text
}

describe('attack: requests that never end', () => {
  async function listening(): Promise<{ port1: number; port2: number }> {
    const http = httpServers({ head: 100, idle: 100, check: 20 })
    http.handle((_request, response) => void response.end('ok'))
    ends.push(() => http.close())
    const port = async (server: Server) => {
      await once(server.listen(0, '127.0.0.1'), 'listening')
      return (server.address() as AddressInfo).port
    }
    return { port1: await port(http.http1), port2: await port(http.http2) }
  }

  it('a head that comes byte by byte is not waited for', async () => {
    const { port1 } = await listening()
    const socket = await open(port1)
    socket.write('GET / HTTP/1.1\r\nhost: x\r\nx: ')
    expect(await drip(socket, 'a')).toMatch(/^HTTP\/1.1 408/)
  })

  it('a connection of HTTP/2 on which nothing is asked ends; one that is used does not', async () => {
    const { port2 } = await listening()
    const session = connectHttp2(`http://127.0.0.1:${port2}`)
    ends.push(() => session.destroy())
    const answer = session.request({ ':path': '/' })
    answer.resume()
    await once(answer, 'end')
    await once(session, 'close')
  })

  it('an upload has no end by the clock', () => {
    expect(httpServers().http1.requestTimeout).toBe(0)
  })

  async function served(): Promise<Served> {
    const made = await serve({ http: { bodyMs: 150 } })
    ends.push(() => made.close())
    return made
  }
  const head = (host: string, path: string, type: string, more = '') =>
    `POST /api/v2/${path} HTTP/1.1\r\nhost: ${host}\r\ncontent-type: ${type}\r\ncontent-length: 100000\r\n${more}\r\n`

  it('a body of JSON that comes byte by byte is refused, from whoever it is', async () => {
    const made = await served()
    const { host, origin } = made
    const sockets = await Promise.all(Array.from({ length: 50 }, () => open(Number(new URL(origin).port))))
    const all = sockets.map((socket) => {
      socket.write(head(host, 'session', 'application/json'))
      return drip(socket, ' ')
    })
    // Others are answered meanwhile.
    expect((await made.fetch('/api/v2/version')).status).toBe(200)
    for (const text of await Promise.all(all)) {
      expect(text).toMatch(/^HTTP\/1.1 408/)
      expect(text).toContain('"code":"too_slow"')
    }
  })

  it('a file is read only of somebody who may send it, and then at their pace', async () => {
    const { host, origin, world } = await served()
    const port = Number(new URL(origin).port)
    const stranger = await open(port)
    stranger.write(head(host, 'blobs', 'application/octet-stream'))
    expect(await drip(stranger, 'a')).toMatch(/^HTTP\/1.1 401/)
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
