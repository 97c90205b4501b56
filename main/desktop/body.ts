/** Request bodies up to this size are buffered, so that they can be retried through another agent. */
const maxBufferedBytes = 1024 ** 2

/** Returns a request's body: whole when small, else as a stream that can be sent once. A file is a Blob, because
 * the transport waits longer for an upload. */
export async function readBody(
  stream: ReadableStream<Uint8Array>,
  type = '',
): Promise<Uint8Array<ArrayBuffer> | Blob | ReadableStream<Uint8Array>> {
  const reader = stream.getReader()
  const first: Uint8Array[] = []
  for (let size = 0; size <= maxBufferedBytes;) {
    const { done, value } = await reader.read()
    if (done) return /json|yaml/.test(type) ? Buffer.concat(first) : new Blob([Buffer.concat(first)])
    first.push(value)
    size += value.length
  }
  return ReadableStream.from(rest(first, reader))
}

async function* rest(
  first: Uint8Array[],
  reader: ReadableStreamDefaultReader<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  try {
    yield* first
    for (;;) {
      const { done, value } = await reader.read()
      if (done) return
      yield value
    }
  } finally {
    await reader.cancel().catch(() => undefined)
  }
}
