import type { Logger } from 'pino'
import { z } from 'zod'
import { retryDelay } from '../../../contract/api/retry-delay.ts'
import { failedWith, ProblemError } from '../../../contract/index.ts'
import { Lane } from '../disk.ts'
import {
  discard,
  type Group,
  othersOf,
  pause,
  placesFor,
  readJson,
  send,
  unlessAborted,
  isAlone,
} from '../peer-io.ts'
import type { Placed, Sealed, StreamFile } from './stream-file.ts'

/** Replication delays and timeouts, in ms. Tests shorten them. */
export interface StreamTiming {
  /** How long background replication batches writes. */
  readonly delayMs: number
  /** The initial delay before retrying all nodes. */
  readonly retryMs: number
  /** How long a peer may be idle before it is given up. */
  readonly idleMs: number
  /** The keep-alive interval on an idle stream. It must be well below `idleMs`. */
  readonly beatMs: number
}

const batchBytes = 4 * 1024 ** 2
const smallBytes = 1024 ** 2
/** How far the replica may lag during replication before appends wait for it. */
const lagBytes = 8 * 1024 ** 2

/** The timeout of a seal. A follower hashes its whole replica before it responds. */
const digestMs = 10 * 60_000

const PlacedReply = z.object({ accepted: z.boolean(), size: z.int(), differs: z.boolean().optional() })

interface Waiting {
  readonly bytes: Buffer
  readonly copies: 1 | 2
  readonly resolve: (done: { size: number; copies: number }) => void
  readonly reject: (error: unknown) => void
}

/** The known state of a follower's replica. */
interface Follower {
  readonly size: number
  /** Whether the replica may have unknown bytes beyond `size`. The next write truncates them. */
  readonly cut: boolean
}

/** The single writer of a stream, on the attempt's node. It keeps the replica on a second node in sync. */
export class StreamWriter {
  readonly #file: StreamFile
  readonly #name: string
  readonly #group: Group
  readonly #timing: StreamTiming
  readonly #log: Logger
  readonly #closed = new AbortController()
  readonly #waiting: Waiting[] = []
  readonly #local = new Lane()
  readonly #remote = new Lane()
  /** Only the nodes that have responded to this writer. See `#meet`. */
  readonly #followers = new Map<string, Follower>()
  #current: string | undefined
  #copying: Promise<void> | undefined
  #pushing: Promise<unknown> | undefined

  constructor(file: StreamFile, name: string, group: Group, timing: StreamTiming, log: Logger) {
    this.#file = file
    this.#name = name
    this.#group = group
    this.#timing = timing
    this.#log = log
  }

  append(bytes: Buffer, copies: 1 | 2): Promise<{ size: number; copies: number }> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ bytes, copies, resolve, reject })
      // Appends that arrive during a batch join the next one, and share one fsync and one request.
      void this.#local.run(() => this.#commit(this.#take()))
    })
  }

  #take(): Waiting[] {
    const copies = this.#waiting[0]?.copies
    let bytes = 0
    const more = this.#waiting.findIndex(
      (one) => one.copies !== copies || (bytes += one.bytes.length) > batchBytes,
    )
    return this.#waiting.splice(0, more === -1 ? Infinity : Math.max(1, more))
  }

  async #commit(batch: Waiting[]): Promise<void> {
    if (!batch[0]) return
    const bytes = Buffer.concat(batch.map((one) => one.bytes))
    try {
      const done = batch[0].copies === 2 ? await this.#commitTwice(bytes) : await this.#commitHere(bytes)
      for (const one of batch) one.resolve(done)
    } catch (error) {
      for (const one of batch) one.reject(error)
    }
  }

  async #commitHere(bytes: Buffer) {
    const size = await this.#file.append(bytes, false)
    this.#copyBehind()
    if (this.#pushing && this.#lag() > lagBytes) await this.#pushing
    return { size, copies: 1 }
  }

  /**
   * Writes to the follower first. Otherwise a retry after failed replication would duplicate the records here.
   * If the local write then fails, the next write truncates the follower's replica.
   */
  async #commitTwice(bytes: Buffer) {
    if (othersOf(this.#group).length === 0) return { size: await this.#file.append(bytes, true), copies: 1 }
    const start = this.#file.size
    const node = await this.#remote.run(() => this.#push({ batch: bytes, sync: true }))
    if (node === undefined) throw new ProblemError('node_unreachable', 'No second agent is reachable.')
    try {
      return { size: await this.#file.append(bytes, true), copies: 2 }
    } catch (error) {
      this.#followers.set(node, { size: start, cut: true })
      throw error
    }
  }

  #copyBehind(): void {
    this.#copying ??= this.#copyLoop().finally(() => {
      this.#copying = undefined
    })
  }

  async #copyLoop(): Promise<void> {
    const { signal } = this.#closed
    const { delayMs, retryMs } = this.#timing
    let wait = delayMs
    let failures = 0
    while (this.#lag() > 0 && othersOf(this.#group).length > 0 && (await pause(wait, signal))) {
      this.#pushing = this.#remote.run(() => this.#push({ sync: false }))
      const done = (await this.#pushing) !== undefined
      this.#pushing = undefined
      failures = done ? 0 : failures + 1
      wait = done ? delayMs : retryDelay(failures, { first: Math.max(delayMs, retryMs), longest: 5000 })
    }
  }

  /** Resolves when the current background replication has ended. */
  get copied(): Promise<void> {
    return this.#copying ?? Promise.resolve()
  }

  #lag(): number {
    const copied = this.#current === undefined ? 0 : (this.#followers.get(this.#current)?.size ?? 0)
    return this.#file.size - copied
  }

  /** Brings one follower up to date and appends `batch` there. Returns that node, or undefined if all failed. */
  async #push(more: { readonly batch?: Buffer; readonly sync: boolean }): Promise<string | undefined> {
    for (const node of this.#candidates()) {
      if (this.#closed.signal.aborted) return undefined
      if (await this.#attempt(node, () => this.#catchUp(node, more))) {
        this.#current = node
        return node
      }
    }
    return undefined
  }

  /** Returns the current follower if it is reachable, and then the other nodes in rendezvous order. */
  #candidates(): string[] {
    const places = placesFor(this.#group, this.#name)
    const current = places.filter((node) => node === this.#current)
    return [...new Set([...current, ...places])]
  }

  async #attempt(node: string, work: () => Promise<boolean>): Promise<boolean> {
    try {
      return await work()
    } catch (error) {
      const known = this.#followers.get(node)
      if (known) this.#followers.set(node, { size: Math.min(known.size, this.#file.size), cut: true })
      this.#log.debug({ node, stream: this.#name, err: error }, 'failed to write to a replica')
      return false
    }
  }

  async #catchUp(node: string, more: { readonly batch?: Buffer; readonly sync: boolean }): Promise<boolean> {
    let known = this.#followers.get(node) ?? (await this.#meet(node))
    this.#followers.set(node, known)
    // Allow one retry for a replica that is behind after a restart, and one for a replica that differs.
    for (let tries = 0; tries < 3; tries += 1) {
      const end = this.#file.size
      const reply = await this.#put(node, known, end, more)
      known = { size: reply.size, cut: false }
      if (reply.accepted) known = { size: end + (more.batch?.length ?? 0), cut: false }
      else if (reply.differs || reply.size > end) known = { size: 0, cut: true }
      this.#followers.set(node, known)
      if (reply.accepted) return true
    }
    return false
  }

  /**
   * Checks a follower's replica on first contact. A prefix of the local file is continued. Any other replica is
   * rewritten, because it has data that was lost here in a crash or was never acknowledged.
   */
  async #meet(node: string): Promise<Follower> {
    const head = await this.#head(node)
    if (!head) return { size: 0, cut: false }
    const alike = head.size <= this.#file.size && head.tail === (await this.#file.tailDigest(head.size))
    return alike ? { size: head.size, cut: false } : { size: 0, cut: true }
  }

  async #head(node: string) {
    const request = { method: 'HEAD', path: `/streams/${this.#name}`, signal: this.#closed.signal } as const
    const response = await this.#group.peers.request(node, request).catch((error: unknown) => {
      if (failedWith(error, 'not_found')) return undefined
      throw error
    })
    if (!response) return undefined
    discard(response)
    const { 'x-size': size, 'x-tail': tail, 'x-sealed': sealed } = response.headers
    return { size: Number(size), tail, sealed }
  }

  /** Sends the bytes that the follower lacks up to `end`, and the batch, in one request. */
  async #put(
    node: string,
    known: Follower,
    end: number,
    more: { readonly batch?: Buffer; readonly sync: boolean },
  ): Promise<Placed> {
    const query = `offset=${known.size}${known.cut ? '&truncate=1' : ''}${more.sync ? '&sync=1' : ''}`
    const file = this.#file
    const chunks = async function* () {
      yield* file.bytes(known.size, end)
      if (more.batch) yield more.batch
    }
    const small = end - known.size + (more.batch?.length ?? 0) <= smallBytes
    return this.#send(node, query, small ? await gathered(chunks()) : chunks())
  }

  /** A Buffer body can be resent automatically if a keep-alive connection turns out to be closed. */
  async #send(
    node: string,
    query: string,
    body: Buffer | AsyncIterable<Buffer>,
    idleMs = this.#timing.idleMs,
  ): Promise<Placed> {
    const path = `/streams/${this.#name}?${query}`
    const { signal } = this.#closed
    const response = Buffer.isBuffer(body)
      ? await this.#group.peers.request(node, { method: 'PUT', path, body, signal, timeoutMs: idleMs })
      : await send(this.#group, node, path, body, { idleMs, signal })
    return PlacedReply.parse(await readJson(response, idleMs))
  }

  /** Seals the stream locally, then replicates and seals it on a second node. */
  async seal(signal?: AbortSignal): Promise<Sealed & { holders: string[] }> {
    const sealed = await this.#local.run(() => this.#file.seal())
    if (!sealed) throw new ProblemError('internal', 'The stream could not be sealed.')
    const until = signal ? AbortSignal.any([signal, this.#closed.signal]) : this.#closed.signal
    const alone = { ...sealed, holders: [this.#group.self] }
    for (let retries = 0; ; retries++) {
      if (othersOf(this.#group).length === 0) return alone
      for (const node of this.#candidates()) {
        if (until.aborted) return alone
        const work = this.#remote.run(() => this.#attempt(node, () => this.#sealOn(node, sealed)))
        if (await unlessAborted(work, until)) return { ...sealed, holders: [this.#group.self, node] }
      }
      const wait = retryDelay(retries, { first: this.#timing.retryMs, longest: 5000 })
      if (isAlone(this.#group) || !(await pause(wait, until))) return alone
    }
  }

  async #sealOn(node: string, sealed: Sealed): Promise<boolean> {
    if ((await this.#head(node))?.sealed === sealed.sha256) return true
    for (let tries = 0; tries < 2; tries += 1) {
      if (!(await this.#catchUp(node, { sync: false }))) return false
      const query = `seal=${sealed.sha256}&size=${sealed.bytes}`
      if ((await this.#send(node, query, Buffer.alloc(0), digestMs)).accepted) return true
      // The replica differs, so rewrite it once.
      this.#followers.set(node, { size: 0, cut: true })
    }
    return false
  }

  /** Stops replication and settles pending appends. */
  async close(): Promise<void> {
    this.#closed.abort(new ProblemError('node_unreachable', 'This agent is stopping.'))
    await this.#copying
    await this.#local.run(() => Promise.resolve())
  }
}

async function gathered(chunks: AsyncIterable<Buffer>): Promise<Buffer> {
  const all: Buffer[] = []
  for await (const chunk of chunks) all.push(chunk)
  return Buffer.concat(all)
}
