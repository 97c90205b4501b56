import { once } from 'node:events'
import { type AddressInfo, connect as connectTcp, createServer, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { connect, createSecureContext, type TLSSocketOptions } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { closed, credentialsOf } from '../peers/testing/agent.ts'
import { acceptTls } from './paced-tls.ts'

async function connected(more: TLSSocketOptions = {}) {
  const secureContext = createSecureContext(await credentialsOf(1))
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const clientTcp = connectTcp({ port, host: '127.0.0.1', allowHalfOpen: true })
  const client = connect({ socket: clientTcp, servername: 'lab.example', rejectUnauthorized: false })
  client.on('error', () => undefined)
  onTestFinished(() => void client.destroy())
  const [tcp] = (await once(server, 'connection')) as [Socket]
  server.close()
  const socket = await new Promise<Socket>((resolve) => acceptTls(tcp, { secureContext, ...more }, resolve))
  return { client, clientTcp, tcp, socket, port }
}

test('knows the addresses of a connection, and selects its certificate by name', async () => {
  const site = createSecureContext(await credentialsOf(2))
  const { client, socket, port } = await connected({ SNICallback: (_, done) => done(null, site) })
  expect([socket.remoteAddress, socket.localPort]).toEqual(['127.0.0.1', port])
  expect(JSON.stringify(client.getPeerCertificate())).toContain('host-2')
})

test('answers a client that has finished sending', async () => {
  const { client, socket, tcp } = await connected()
  socket.allowHalfOpen = true
  socket.pipe(socket)
  expect(await text(client.end('x'.repeat(1_000_000)))).toHaveLength(1_000_000)
  await closed(tcp)
})

test('closes when the client resets the connection', async () => {
  const { clientTcp, socket } = await connected()
  clientTcp.resetAndDestroy()
  await expect(closed(socket)).resolves.toBeUndefined()
})

test('closes without a crash when an invalid record arrives during an empty write', async () => {
  const { client, socket, tcp } = await connected()
  client.write('request')
  await once(socket, 'data')
  await new Promise((resolve) => socket.write('response', () => setImmediate(resolve)))
  socket.write('')
  tcp.emit('data', Buffer.concat([Buffer.of(23, 3, 3, 0, 30), Buffer.alloc(30)]))
  await expect(closed(tcp)).resolves.toBeUndefined()
})
