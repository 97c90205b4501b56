// Reads and writes a connection that the engine has turned into a command's standard streams.
import { once } from 'node:events'
import type { Duplex } from 'node:stream'

/** Treats a broken connection as the end of the output. The engine may drop it when the container exits. */
export async function* untilBroken(stream: Duplex): AsyncGenerator<Buffer> {
  try {
    for await (const chunk of stream) yield chunk as Buffer
  } catch {
    // `Execution.exit` reports how the command ended.
  }
}

/** Resolves when more may be written, or the connection has closed. */
export async function writeTo(stream: Duplex, bytes: Buffer): Promise<void> {
  if (!stream.writable || stream.write(bytes)) return
  await Promise.race([once(stream, 'drain'), once(stream, 'close')]).catch(() => undefined)
}
