import { uploadHeader } from '../bridge/names.ts'

const pieceBytes = 256 * 1024
/** A cancel can overtake its request, so this many are remembered. */
const maxCancelled = 100

/** Counts and cancels the page's uploads. For its own schemes, Electron neither reports progress nor passes on an abort. */
export class UploadTracker {
  readonly #running = new Map<string, { sent: number; stop: AbortController }>()
  #cancelled: string[] = []

  /** Returns the bytes of a request that have been passed on. */
  sent(id: string): number {
    return this.#running.get(id)?.sent ?? 0
  }

  cancel(id: string): void {
    this.#cancelled = [...this.#cancelled, id].slice(-maxCancelled)
    this.#running.get(id)?.stop.abort()
  }

  cancelAll(): void {
    for (const { stop } of this.#running.values()) stop.abort()
  }

  /** Calls `send` with the body and the signal to use for a request. */
  async track<T>(
    { headers, body, signal }: Request,
    send: (body: ReadableStream<Uint8Array> | null, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const id = headers.get(uploadHeader)
    if (!id || !body) return send(body, signal)
    const upload = { sent: 0, stop: new AbortController() }
    if (this.#cancelled.includes(id)) upload.stop.abort()
    this.#running.set(id, upload)
    // Electron delivers a part of a file as one chunk.
    async function* pieces(chunks: AsyncIterable<Uint8Array>) {
      for await (const chunk of chunks)
        for (let at = 0; at < chunk.length; at += pieceBytes) {
          const piece = chunk.subarray(at, at + pieceBytes)
          yield piece
          upload.sent += piece.length
        }
    }
    const stopped = AbortSignal.any([signal, upload.stop.signal])
    return send(ReadableStream.from(pieces(body)), stopped).finally(() => this.#running.delete(id))
  }
}
