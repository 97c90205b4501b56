import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2'
import { Duplex, PassThrough, pipeline, type Readable } from 'node:stream'
import { z } from 'zod'
import { parseUntrustedJson } from '../../../../contract/api/untrusted-json.ts'

const idleMs = 60_000

/** Thrown when the helper could not do what was asked, or answered nonsense. Repeating the call will not help. */
export class HelperError extends Error {}

/** Makes text from outside fit for a reason or a log line. */
export const printable = (text: string): string =>
  text
    .slice(-500)
    .replace(/[\p{C}\s]+/gu, ' ')
    .trim()

/** One connection to a helper, on which the agent is the HTTP/2 client. The task's user controls the other end. */
export class Link {
  readonly #session: ClientHttp2Session

  constructor(socket: Duplex) {
    const settings = { enablePush: false, initialWindowSize: 2 ** 20 }
    this.#session = connect('http://helper', {
      createConnection: () => socket,
      settings,
      maxSessionMemory: 64,
    })
    this.#session.on('error', () => undefined).on('goaway', () => this.close())
    this.#session.once('connect', () => this.isOpen && this.#session.setLocalWindowSize(2 ** 24))
  }

  get isOpen(): boolean {
    return !this.#session.destroyed && !this.#session.closed
  }

  close(): void {
    this.#session.destroy()
  }

  /** Calls an operation, and returns its validated result. */
  async call<T>(operation: string, input: object, result: z.ZodType<T>, maxBytes = 2 ** 20): Promise<T> {
    return parse(await this.read(operation, input), result, maxBytes)
  }

  /** Calls an operation that has no result. */
  async send(operation: string, input: object, body?: Readable): Promise<void> {
    const stream = this.#request(operation, input)
    if (body) pipeline(body, stream, () => undefined)
    else stream.end()
    await parse(await accepted(stream), z.null(), 4)
  }

  /** Calls an operation, and returns the bytes of its response. */
  async read(operation: string, input: object): Promise<Readable> {
    return accepted(this.#request(operation, input).end())
  }

  /** Connects to a port on the task's loopback interface. */
  async dial(port: number, signal?: AbortSignal): Promise<PortStream> {
    const stream = this.#request('connect', { port })
    const abort = () => stream.destroy()
    signal?.addEventListener('abort', abort)
    const connection = new PortStream(stream)
    await accepted(stream, connection)
      .catch((error: unknown) => {
        abort()
        throw error
      })
      .finally(() => signal?.removeEventListener('abort', abort))
    stream.setTimeout(0)
    return connection
  }

  #request(operation: string, value: object): ClientHttp2Stream {
    const input = Buffer.from(JSON.stringify(value)).toString('base64')
    const stream = this.#session.request({ ':method': 'POST', ':path': `/${operation}`, input })
    stream.setTimeout(idleMs, () => (operation === 'connect' ? stream.destroy() : this.close()))
    return stream.on('error', () => undefined)
  }
}

/**
 * Returns the body of a successful response. Reading starts at once, because Node reports a premature close to a reader
 * that begins after the last frame has arrived.
 */
async function accepted(
  stream: ClientHttp2Stream,
  body: Readable = pipeline(stream, new PassThrough(), () => undefined),
): Promise<Readable> {
  const status = await new Promise((resolve, reject) => {
    stream.once('response', (headers) => resolve(headers[':status'])).once('error', reject)
    stream.once('close', () => reject(new Error('the connection to the helper was lost')))
  })
  if (status !== 200) throw new HelperError(printable(await parse(body, z.string(), 2 ** 16)))
  return body
}

/** Enough for a block of the log that consists of one-byte writes. */
const mostValues = 50_000

async function parse<T>(stream: Readable, schema: z.ZodType<T>, maxBytes: number): Promise<T> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    if ((bytes += chunk.length) > maxBytes) throw new HelperError("the helper's response is too large")
    chunks.push(chunk)
  }
  try {
    return schema.parse(parseUntrustedJson(Buffer.concat(chunks).toString(), mostValues))
  } catch {
    throw new HelperError("the helper's response is invalid")
  }
}

/** Makes a stream behave like a socket: it counts its bytes, and closes when the task has closed its end. */
class PortStream extends Duplex {
  bytesRead = 0
  readonly #stream: ClientHttp2Stream

  constructor(stream: ClientHttp2Stream) {
    super({ allowHalfOpen: false })
    this.#stream = stream
    this.on('error', () => undefined)
    stream.on('end', () => this.push(null)).on('close', () => stream.readableEnded || this.destroy())
    stream.on('data', (chunk: Buffer) => {
      this.bytesRead += chunk.length
      if (!this.push(chunk)) stream.pause()
    })
  }

  override _read(): void {
    this.#stream.resume()
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    this.#stream.write(chunk, done)
  }

  override _final(done: () => void): void {
    this.#stream.end(() => done())
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#stream.resume().close(constants.NGHTTP2_CANCEL)
    done(error)
  }
}
