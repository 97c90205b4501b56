import type { Duplex } from 'node:stream'
import { z } from 'zod'
import { frame, FrameParser } from '../../raft/index.ts'

/**
 * The first frame in each direction. Peers use the newest protocol version that both support, and fail with an error if
 * there is none.
 */
export interface Hello {
  /** The newest protocol version that the sender supports. The oldest may be omitted if it is the same. */
  readonly protocol: number
  readonly since?: number | undefined
  readonly cluster: string
  readonly member: number
  /** The sender's current HOST:PORT. */
  readonly address: string
}

export const protocols = { protocol: 1, since: 1 } as const
const maxFrame = 4096
const Hello = z.object({
  protocol: z.int(),
  since: z.int().optional(),
  cluster: z.string(),
  member: z.int(),
  address: z.string().max(300),
})
const Answer = z.union([Hello, z.object({ refused: z.string() })])

/** Sends the hello on an outgoing connection and returns the peer's. Throws if either side rejects the other. */
export async function greet(socket: Duplex, own: Hello, member: number, timeoutMs: number): Promise<Hello> {
  socket.write(encode(own))
  const answer = Answer.parse(await readFrame(socket, timeoutMs))
  if ('refused' in answer) throw new Error(`rejected by the peer: ${answer.refused}`)
  const wrong = mismatch(answer, own, member)
  if (wrong) throw new Error(`peer rejected: ${wrong}`)
  return answer
}

/** Reads and answers the hello on an incoming connection. On rejection, it sends the reason to the peer and throws. */
export async function answerHello(
  socket: Duplex,
  own: Hello,
  member: number,
  timeoutMs: number,
): Promise<Hello> {
  const parsed = Hello.safeParse(await readFrame(socket, timeoutMs))
  const wrong = parsed.success ? mismatch(parsed.data, own, member) : 'invalid hello message'
  if (wrong || !parsed.success) {
    socket.end(encode({ refused: String(wrong) }))
    throw new Error(`peer rejected: ${wrong}`)
  }
  socket.write(encode(own))
  return parsed.data
}

function mismatch(theirs: Hello, own: Hello, member: number): string | undefined {
  const spoken = Math.min(theirs.protocol, own.protocol)
  if (spoken < oldest(theirs) || spoken < oldest(own))
    return `protocol version mismatch (${theirs.protocol} and ${own.protocol}): upgrade the older agent`
  if (theirs.cluster !== own.cluster) return `cluster ID mismatch (${theirs.cluster} and ${own.cluster})`
  if (theirs.member !== member)
    return `the peer claims to be member ${theirs.member}, but its certificate is for member ${member}`
  return undefined
}

const oldest = ({ protocol, since = protocol }: Hello): number => since

function encode(value: object): Buffer {
  const text = Buffer.from(JSON.stringify(value))
  return frame(text.length, (w) => w.raw(text))
}

/** Reads exactly one frame, and leaves any further bytes in the stream. */
function readFrame(socket: Duplex, timeoutMs: number): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const settle = (act: () => void) => {
      clearTimeout(timer)
      socket.off('readable', read).off('close', closed).off('error', failed)
      act()
    }
    const failed = (error: unknown) =>
      settle(() => reject(error instanceof Error ? error : new Error(String(error))))
    const closed = () => failed(new Error('connection closed before the hello message'))
    const timer = setTimeout(() => failed(new Error(`no hello message within ${timeoutMs} ms`)), timeoutMs)
    let bytes = Buffer.alloc(0)
    const read = () => {
      try {
        // Buffer a partial frame here. Unshifting it would make the socket readable again immediately.
        for (let chunk; bytes.length < lengthOf(bytes) && (chunk = socket.read() as Buffer | null);)
          bytes = Buffer.concat([bytes, chunk])
        const length = lengthOf(bytes)
        if (bytes.length < length) return
        const [payload] = new FrameParser(maxFrame).push(bytes.subarray(0, length))
        const value = JSON.parse(String(payload)) as unknown
        settle(() => {
          if (bytes.length > length) socket.unshift(bytes.subarray(length))
          resolve(value)
        })
      } catch (error) {
        failed(error)
      }
    }
    socket.on('readable', read).on('close', closed).on('error', failed)
    read()
  })
}

function lengthOf(bytes: Buffer): number {
  if (bytes.length < 8) return 8
  const length = 8 + bytes.readUInt32LE(0)
  if (length > maxFrame) throw new Error('the hello message is too long')
  return length
}
