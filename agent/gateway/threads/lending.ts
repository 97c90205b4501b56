// Gives a connection to another thread. The lender still learns when it closes, and can close it.
import { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import { postWithSockets } from '../../store/socket-transfer.ts'
import { splice } from '../../peers/tunnel.ts'
import { PortStream } from './port-stream.ts'

const countMs = 500

/** Takes the place of a socket that has moved. It carries no data. */
class LentSocket extends Duplex {
  readonly #count = new BigInt64Array(new SharedArrayBuffer(8))

  constructor(socket: Socket, port: MessagePort) {
    super({ destroy: (_, done) => done(void port.close()) })
    try {
      postWithSockets(port, { socket, count: this.#count }, [socket])
      port.once('close', () => this.destroy())
    } catch {
      // Both threads then see a connection that was closed.
      socket.destroy()
      this.destroy()
    }
  }

  /** Health checks use it to tell a busy server from a stuck one. */
  get bytesRead(): number {
    return Number(Atomics.load(this.#count, 0))
  }
}

/** Returns what stands for the stream on this thread. Only an unused TCP socket moves. Any other stream is relayed. */
export function lend<T extends Duplex>(stream: T, port: MessagePort): T | LentSocket {
  if (stream instanceof Socket && !stream.bytesRead && !stream.destroyed) return new LentSocket(stream, port)
  port.postMessage({})
  splice(stream, new PortStream(port))
  return stream
}

/** Returns the stream that was lent through the other port. Throws if there is none. */
export function borrow(port: MessagePort): Duplex {
  const lent = receiveMessageOnPort(port)?.message as { socket?: Socket; count: BigInt64Array } | undefined
  if (!lent) throw new Error('the connection was closed')
  const { socket, count } = lent
  if (!socket) return new PortStream(port)
  const counting = setInterval(() => Atomics.store(count, 0, BigInt(socket.bytesRead)), countMs).unref()
  // Without `start`, a port does not report that it was closed before its message was read.
  port.once('close', () => socket.destroy()).start()
  return socket
    .on('error', () => undefined)
    .once('close', () => {
      clearInterval(counting)
      port.close()
    })
}
