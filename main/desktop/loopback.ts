import { once } from 'node:events'
import type { AddressInfo, Server, Socket } from 'node:net'

/** Listens on a free loopback port, and returns its origin. `until` closes the port and all its connections. */
export async function listenOnLoopback(server: Server, until: AbortSignal): Promise<string> {
  const sockets = new Set<Socket>()
  server.on('connection', (socket) => {
    sockets.add(socket.on('error', () => undefined).once('close', () => sockets.delete(socket)))
  })
  until.addEventListener('abort', () => sockets.forEach((socket) => socket.destroy()))
  await once(server.listen({ host: '127.0.0.1', port: 0, signal: until }), 'listening', { signal: until })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}
