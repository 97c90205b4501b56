import { once } from 'node:events'
import { createServer as createHttp, type IncomingMessage } from 'node:http'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { buffer, text } from 'node:stream/consumers'
import { setImmediate as nextIteration } from 'node:timers/promises'
import { connect as connectTls, createServer as createTls, type TLSSocket } from 'node:tls'
import { afterEach, expect, it } from 'vitest'
import { cleanUp, credentialsOf, later } from '../peers/testing/agent.ts'
import { handleInTurn, markAuthenticated, PacedConnection, pacedTls } from './paced-connection.ts'

afterEach(cleanUp)

async function listen(accept: (socket: Socket) => void): Promise<number> {
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    later(() => void socket.destroy())
    accept(socket)
  })
  later(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

function dial(port: number): Socket {
  const socket = connect(port, '127.0.0.1')
  later(() => void socket.destroy())
  return socket.on('error', () => undefined)
}

it('passes on 4 KiB at a time until the client has authenticated, and loses nothing', async () => {
  const accepted = Promise.withResolvers<PacedConnection>()
  const sent = Buffer.from(Array.from({ length: 500_000 }, (_, at) => at % 251))
  dial(await listen((socket) => accepted.resolve(new PacedConnection(socket)))).end(sent)
  const connection = await accepted.promise
  const chunks: Buffer[] = []
  connection.on('data', (chunk: Buffer) => chunks.push(chunk) === 10 && markAuthenticated(connection))
  await once(connection, 'close')
  const sizes = chunks.map(({ length }) => length)
  expect(Math.max(...sizes.slice(0, 10))).toBe(4096)
  expect(Math.max(...sizes.slice(10))).toBeGreaterThan(4096)
  expect(Buffer.concat(chunks).equals(sent)).toBe(true)
})

it('parses no more of an anonymous body while nobody reads it', async () => {
  const arrived = Promise.withResolvers<IncomingMessage>()
  const http = createHttp((request, response) =>
    handleInTurn(request, response, () => arrived.resolve(request)),
  )
  const client = dial(await listen((socket) => http.emit('connection', new PacedConnection(socket))))
  client.write(
    `POST / HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n${'1\r\na\r\n'.repeat(5000)}0\r\n\r\n`,
  )
  const request = await arrived.promise
  for (let iteration = 0; iteration < 50; iteration++) await nextIteration()
  expect(request.readableLength).toBeLessThan(4096 / 6)
  let bytes = 0
  await once(
    request.on('data', ({ length }: Buffer) => (bytes += length)),
    'end',
  )
  expect(bytes).toBe(5000)
})

it("gives a TLS socket its client's address, and lets it answer after the client has finished", async () => {
  const server = createTls(await credentialsOf(1))
  const port = await listen(pacedTls(server))
  const client = connectTls({ socket: dial(port), rejectUnauthorized: false })
  const [secure] = (await once(server, 'secureConnection')) as [TLSSocket]
  expect(secure).toMatchObject({ remoteAddress: '127.0.0.1', remotePort: client.localPort, localPort: port })
  secure.allowHalfOpen = true
  client.end('question')
  expect(await text(secure.iterator({ destroyOnReturn: false }))).toBe('question')
  const closed = once(secure, 'close')
  secure.end(Buffer.alloc(1_000_000))
  expect(await buffer(client)).toHaveLength(1_000_000)
  await closed
})
