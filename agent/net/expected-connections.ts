import { createServer, type Server, type Socket } from 'node:net'

/**
 * Takes announced connections out of a listener before anything has read from them. Only such a socket can move to a
 * worker thread. Its address proves nothing, so the taker must authenticate it.
 */
export class ExpectedConnections {
  readonly #takers = new Map<string, (socket: Socket) => void>()

  /** Resolves to the next connection from this address and port. Throws the signal's reason when it aborts. */
  async from(address: string, port: number, signal: AbortSignal): Promise<Socket> {
    signal.throwIfAborted()
    const key = `${address} ${port}`
    const { promise, resolve, reject } = Promise.withResolvers<Socket>()
    const abort = () => reject(signal.reason)
    signal.addEventListener('abort', abort)
    this.#takers.set(key, resolve)
    return promise.finally(() => {
      signal.removeEventListener('abort', abort)
      if (this.#takers.get(key) === resolve) this.#takers.delete(key)
    })
  }

  /** Creates a TCP server that passes all other connections to `serve`, paused. */
  createServer(serve: (socket: Socket) => void): Server {
    const options = { pauseOnConnect: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 5_000 }
    return createServer(options, (socket) => {
      const take = this.#takers.get(`${socket.remoteAddress} ${socket.remotePort}`) ?? serve
      take(socket)
    })
  }
}
