// Connections to tasks. Between the gateway threads of two nodes, they use TLS 1.3 with a key for one connection.
import { addAbortListener } from 'node:events'
import type { Duplex } from 'node:stream'
import { connect, createSecureContext, createServer, type TLSSocket } from 'node:tls'
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import { splice, Tunnel } from '../../peers/tunnel.ts'
import type { Channel } from '../threads/channel.ts'
import { borrow } from '../threads/lending.ts'
import type { MainMethods, TaskPort } from '../threads/protocol.ts'

type Main = Channel<MainMethods>

/** No certificate is trusted or offered, so a handshake succeeds only with the key (RFC 8446, section 2.2). */
const tlsOptions = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256', ca: [] as string[] } as const
const secureContext = createSecureContext(tlsOptions)

/** Rejects if the task cannot be reached. Nothing has been sent to it then. */
export async function connectToTask(
  main: Main,
  target: TaskPort,
  signal: AbortSignal,
  isIndirect = false,
): Promise<Duplex> {
  signal.throwIfAborted()
  const { port1: port, port2 } = new MessageChannel()
  using _ = addAbortListener(signal, () => port.close())
  try {
    const key = await main.ask('connect', target, port2, isIndirect)
    signal.throwIfAborted()
    const stream = borrow(port)
    if (!key) return stream
    return (await openTunnel(stream, key)) ?? (await connectToTask(main, target, signal, true))
  } catch (error) {
    port.close()
    throw error
  }
}

/** Resolves to undefined if the other node did not recognize the connection, as happens behind a proxy. */
async function openTunnel(socket: Duplex, key: string): Promise<Tunnel | undefined> {
  const pskCallback = () => ({ identity: 'tunnel', psk: Buffer.from(key, 'hex') })
  // Every certificate is refused below, where that can be told from a network error.
  const secure = connect({ socket, secureContext, pskCallback, rejectUnauthorized: false })
  await new Promise((resolve, reject) => {
    secure.once('secureConnect', resolve).on('error', reject)
    secure.once('close', () => reject(new Error('connection closed during the handshake')))
  })
  if (!secure.isSessionReused() || secure.getPeerX509Certificate()) return void secure.destroy()
  const tunnel = new Tunnel(secure)
  tunnel.write('null')
  await tunnel.opening()
  return tunnel
}

/** Serves the other end of `openTunnel`. It sends its opening message only when it has reached the task. */
export function acceptTunnel(main: Main, port: MessagePort, key: string, target: TaskPort): void {
  const serve = async (secure: TLSSocket) => {
    const closed = new AbortController()
    const tunnel = new Tunnel(secure.on('error', () => undefined).once('close', () => closed.abort()))
    await tunnel.opening()
    const local = await connectToTask(main, target, closed.signal)
    tunnel.write('null')
    splice(tunnel, local)
  }
  let socket: Duplex
  try {
    socket = borrow(port)
  } catch {
    return port.close()
  }
  createServer({ ...tlsOptions, handshakeTimeout: 30_000, pskCallback: () => Buffer.from(key, 'hex') })
    .on('secureConnection', (secure) => void serve(secure).catch(() => secure.destroy()))
    .on('tlsClientError', (_, secure) => secure.destroy())
    .emit('connection', socket)
}
