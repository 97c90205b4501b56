import { finished } from 'node:stream'
import { parseJson } from '../../../contract/grammar/json.ts'
import { failedWith, ProblemError } from '../../../contract/index.ts'
import { Damaged } from '../blobs/block-sums.ts'
import { newline } from '../disk.ts'
import { chunksOf, type Group, living, pause } from '../peer-io.ts'
import type { StreamFile } from './stream-file.ts'
import { bytesAndRows, following } from './stream-handler.ts'
import { type LocalStreams, streamName } from './local-streams.ts'
import type { StreamTiming } from './stream-writer.ts'
import type { StreamKey, StreamRead, StreamRecord } from '../store.ts'
import type { FollowerSlots } from './follower-slots.ts'

/** Rounds without any progress before a read that does not follow gives up. */
const fruitlessRounds = 3
/** Begins the line of live rows. Records are objects. */
const openingBracket = 0x5b

type ReaderGroup = Group & { readonly followers: FollowerSlots }

/** An open response from a replica. */
interface Source {
  /** Where its body begins. */
  readonly from: number
  readonly size: number
  readonly sealed: boolean
  readonly body: AsyncIterable<Buffer>
}

/** Reads a stream from the best replica, and fails over to the next one at the same offset. */
export class StreamReader {
  readonly #local: LocalStreams
  readonly #group: ReaderGroup
  readonly #timing: StreamTiming
  readonly #key: StreamKey
  readonly #options: StreamRead
  readonly #signal: AbortSignal
  #at: number
  #tail: number | undefined
  /** Whether the read has reached the requested end. */
  #complete = false

  constructor(
    local: LocalStreams,
    group: ReaderGroup,
    timing: StreamTiming,
    key: StreamKey,
    options: StreamRead,
    closed: AbortSignal,
  ) {
    this.#local = local
    this.#group = group
    this.#timing = timing
    this.#key = key
    this.#options = options
    this.#signal = options.signal ? AbortSignal.any([options.signal, closed]) : closed
    this.#at = options.from
    this.#tail = options.tail
  }

  /** Yields the records. Ends without an error when the signal aborts. */
  async *records(): AsyncGenerator<StreamRecord> {
    let fruitless = 0
    let goal = 0
    while (!this.#signal.aborted && !(this.#at >= (this.#options.before ?? Infinity))) {
      const before = this.#at
      const source = await this.#find(goal)
      if (source) {
        this.#at = this.#tail === undefined ? this.#at : source.from
        this.#tail = undefined
        goal = Math.max(goal, source.size)
        yield* this.#drain(source)
        if (this.#complete || this.#ended(source, goal)) return
      } else if (!this.#options.follow && this.#at >= goal) return
      fruitless = this.#at > before ? 0 : fruitless + 1
      if (!this.#options.follow && fruitless >= fruitlessRounds)
        throw new ProblemError('node_unreachable', 'No reachable agent has the rest of the stream.')
      if (fruitless > 0) await this.#wait()
    }
  }

  #ended(source: Source, goal: number): boolean {
    if (this.#options.follow) return source.sealed && this.#at >= source.size
    return this.#at >= goal
  }

  /** Waits for a change of a local stream. Remote streams are polled. */
  async #wait(): Promise<void> {
    if (this.#options.nodes[0] !== this.#group.self) await pause(this.#timing.retryMs, this.#signal)
    else await (await this.#local.file(this.#key)).changed(this.#signal, this.#timing.retryMs)
  }

  async *#drain(source: Source): AsyncGenerator<StreamRecord> {
    try {
      const { before = Infinity } = this.#options
      for await (const record of recordsOf(source.body, this.#at, this.#options.live)) {
        this.#complete = record.next >= before
        if (this.#complete) return
        this.#at = record.next
        if (record.value !== undefined) yield record
        if (this.#signal.aborted) return
      }
    } catch (error) {
      // If the replica became unreachable or is damaged, fail over to the next. Other problems go to the caller.
      if (error instanceof ProblemError && !failedWith(error, 'node_unreachable', 'data_damaged')) throw error
    }
  }

  /** Prefers the task's node or a sealed replica, and checks the local replica first. */
  async #find(goal: number): Promise<Source | undefined> {
    const { nodes, follow } = this.#options
    const { self } = this.#group
    const here = await this.#local.find(this.#key)
    let isDamaged = false
    if (here && (here.sealed || nodes[0] === self || nodes.length === 0))
      try {
        return await this.#here(here, follow)
      } catch (error) {
        if (!(error instanceof Damaged)) throw error
        isDamaged = true
      }
    const others = nodes.filter((node) => node !== self)
    let unreachable = 0
    let writerHasNone = nodes[0] === self
    for (const node of living(this.#group, others)) {
      // The writer is live and has written nothing yet.
      if (writerHasNone && follow && !here && this.#options.sealed === null) return undefined
      try {
        const source = await this.#there(node, follow && node === nodes[0])
        // Skip a replica without new data, unless it is sealed or on the writer's node.
        if (source.sealed || node === nodes[0] || source.size > this.#at) return source
      } catch (error) {
        if (this.#signal.aborted) return undefined
        if (failedWith(error, 'invalid_request')) throw error
        if (failedWith(error, 'data_damaged')) isDamaged = true
        else if (!failedWith(error, 'not_found')) unreachable += 1
        else if (node === nodes[0]) writerHasNone = true
      }
    }
    if (isDamaged) throw new Damaged(`Stream ${streamName(this.#key)}`)
    if (here && (here.size > this.#at || this.#tail !== undefined)) return this.#here(here, false)
    const nothingRead = this.#at === this.#options.from && goal === 0
    // A task that has written nothing has no stream, whichever other node is down.
    if (writerHasNone && this.#options.sealed === null) return undefined
    if (unreachable > 0 && !here && !follow && nothingRead)
      throw new ProblemError('node_unreachable', 'No reachable agent has the stream.')
    return undefined
  }

  async #here(file: StreamFile, follow: boolean): Promise<Source> {
    const from = this.#tail === undefined ? this.#at : await file.tailStart(this.#tail, this.#options.before)
    await file.checkStart(from)
    if (this.#options.before !== undefined) await file.checkStart(this.#options.before)
    const { live = false } = this.#options
    const body = follow
      ? following(file, from, { signal: this.#signal, live })
      : bytesAndRows(file, from, file.size, live ? file.live : '')
    return {
      from,
      body,
      // These are getters, because the file may grow and be sealed while the body is read.
      get size() {
        return file.size
      },
      get sealed() {
        return file.sealed !== undefined
      },
    }
  }

  async #there(node: string, follow: boolean): Promise<Source> {
    const { before, live } = this.#options
    const start = this.#tail === undefined ? `from=${this.#at}` : `tail=${this.#tail}`
    const where = before === undefined ? start : `${start}&before=${before}`
    const { peers, followers } = this.#group
    const release = follow ? followers.take(node) : undefined
    const path = `/streams/${streamName(this.#key)}?${where}${release ? '&follow=1' : ''}${live ? '&live=1' : ''}`
    const request = () => peers.request(node, { method: 'GET', path, signal: this.#signal })
    const response = follow && !release ? followers.poll(node, request) : request()
    const { headers, body } = await response.catch((error: unknown) => {
      release?.()
      throw error
    })
    if (release) finished(body, release)
    body.on('error', () => undefined)
    return {
      from: Number(headers['x-from']),
      size: Number(headers['x-size']),
      sealed: headers['x-sealed'] !== undefined,
      body: chunksOf(body, this.#timing.idleMs, this.#signal),
    }
  }
}

/** Yields complete records. `value` is undefined for a corrupt line, which callers skip. */
export async function* recordsOf(
  body: AsyncIterable<Buffer>,
  from: number,
  live = false,
): AsyncGenerator<StreamRecord> {
  let at = from
  let rest: Buffer[] = []
  for await (const block of body) {
    let start = 0
    for (let end; (end = block.indexOf(newline, start)) !== -1; start = end + 1) {
      const part = block.subarray(start, end)
      const line = rest.length > 0 ? Buffer.concat([...rest, part]) : part
      rest = []
      // Empty lines are keep-alives between agents.
      if (line.length === 0) continue
      if (live && line[0] === openingBracket) yield { next: at, value: parseJson(line.toString()), live }
      else yield { next: (at += line.length + 1), value: parseJson(line.toString()) }
    }
    if (start < block.length) rest.push(block.subarray(start))
  }
}
