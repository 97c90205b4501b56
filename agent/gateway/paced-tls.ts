import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { TLSSocket, type TLSSocketOptions } from 'node:tls'
import { pace } from './pacing.ts'
import { inTurn } from './turns.ts'

const handshakeMs = 10_000

/**
 * Serves TLS on a new connection, and calls `accept` after the handshake. The encrypted input is paced, so handshakes
 * and tiny records also wait for their turn.
 */
export function acceptTls(tcp: Socket, options: TLSSocketOptions, accept: (socket: Socket) => void): void {
  const socket = new TLSSocket(asStream(pace(tcp)), {
    ...options,
    isServer: true,
    ALPNProtocols: ['http/1.1'],
  })
  socket.allowHalfOpen = false
  skipEmptyWrites(socket)
  for (const name of ['remoteAddress', 'remotePort', 'localAddress', 'localPort'] as const)
    Object.defineProperty(socket, name, { get: () => tcp[name] })
  const destroy = () => void socket.destroy()
  const timer = setTimeout(destroy, handshakeMs)
  // Without a tls.Server, Node reports an invalid record only as `_tlsError`.
  socket.on('error', destroy).on('_tlsError', destroy)
  socket.once('secure', () => {
    clearTimeout(timer)
    accept(socket)
  })
  socket.once('close', () => {
    clearTimeout(timer)
    tcp.destroy()
  })
  tcp.on('error', () => inTurn(destroy))
  // After an orderly close, the last input may still be unread.
  tcp.once('close', () => (tcp.readableEnded && tcp.writableEnded) || inTurn(destroy))
}

/** Given a Socket, TLS would read from the kernel by itself. */
function asStream(tcp: Socket): Duplex {
  tcp.allowHalfOpen = true
  const stream = new Duplex({
    autoDestroy: false,
    readableHighWaterMark: 0,
    read: () => void tcp.resume(),
    write: (chunk: Buffer, _, done) => void tcp.write(chunk, done),
    writev: (chunks, done) => void tcp.write(Buffer.concat(chunks.map(({ chunk }) => chunk as Buffer)), done),
  })
  tcp.on('data', (chunk) => stream.push(chunk) || tcp.pause()).once('end', () => stream.push(null))
  return stream.once('finish', () => tcp.end())
}

/**
 * An HTTP response can end with an empty write. Node crashes if TLS over a stream must send an alert during one, which
 * a client can cause: https://github.com/nodejs/node/issues/35384.
 */
function skipEmptyWrites(socket: TLSSocket): void {
  const write = socket._write.bind(socket)
  const writev = socket._writev?.bind(socket)
  socket._write = (chunk: Buffer | string, encoding, done) =>
    chunk.length ? write(chunk, encoding, done) : done()
  socket._writev = (chunks, done) =>
    chunks.some(({ chunk }) => (chunk as Buffer | string).length) ? writev?.(chunks, done) : done()
}
