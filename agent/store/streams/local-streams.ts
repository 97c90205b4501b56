import { EventEmitter, once } from 'node:events'
import { mkdir, open, opendir, readdir, rename, rm, rmdir, stat } from 'node:fs/promises'
import path from 'node:path'
import { ProblemError } from '../../../contract/index.ts'
import { type BlockSums, Digester } from '../blobs/block-sums.ts'
import { diskProblem, syncFolder, whenAbsent, writeAll, writeWhole } from '../disk.ts'
import { StreamFile } from './stream-file.ts'
import type { Space, StreamKey } from '../store.ts'

/** Running work may use up to this much of the free-space floor; the rest belongs to the cluster's own log. */
const runningShare = 0.25
/** Beyond that, each log may grow by `bytes` while `share` of the floor is free. Its end says why a job failed. */
const logAllowance = { bytes: 1024 ** 2, share: 1 / 32 }
const remembered = 1_000

/** A stream stored on this node. */
export interface HeldStream extends StreamKey {
  /** Wall-clock ms of its last change. */
  readonly touched: number
}

/** A task ID must be a safe directory name, never a path. */
const taskPattern = /^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,198}[A-Za-z0-9])?$/

/** Returns the name used in paths and between agents: `<task>/<attempt>.<kind>`. */
export function streamName(key: StreamKey): string {
  const valid =
    taskPattern.test(key.task) &&
    Number.isSafeInteger(key.attempt) &&
    key.attempt > 0 &&
    ['log', 'metrics'].includes(key.kind)
  if (!valid)
    throw new ProblemError(
      'invalid_request',
      'Invalid stream name: expected a task ID, an attempt and a kind.',
    )
  return `${key.task}/${key.attempt}.${key.kind}`
}

/** Parses a stream name. Returns undefined if it is invalid. */
export function parseStreamName(name: string): StreamKey | undefined {
  const parts = /^([^/]+)\/([1-9]\d{0,14})\.(log|metrics)$/.exec(name)
  if (!parts?.[1] || !taskPattern.test(parts[1])) return undefined
  return { task: parts[1], attempt: Number(parts[2]), kind: parts[3] as StreamKey['kind'] }
}

/** The streams on this disk: `<data>/streams/<task>/<attempt>.<kind>.jsonl`. */
export class LocalStreams {
  readonly #directory: string
  readonly #space: Space
  /** Emits the name of each stream that is added to `#files`. */
  readonly #opened = new EventEmitter().setMaxListeners(0)
  readonly #files = new Map<string, StreamFile>()
  /** The bytes of its allowance that each log has used since the disk became full. */
  readonly #allowanceUsed = new Map<string, number>()
  #closed = false
  /** Called when a sealed stream is found to be corrupt. */
  onDamaged: (key: StreamKey, sha256: string) => void = () => undefined

  private constructor(data: string, space: Space) {
    this.#directory = path.join(data, 'streams')
    this.#space = space
  }

  /** Opens the store in the data directory. Each stream is repaired on first use. */
  static async open(data: string, space: Space): Promise<LocalStreams> {
    const streams = new LocalStreams(data, space)
    await mkdir(streams.#directory, { recursive: true, mode: 0o700 })
    await syncFolder(data)
    return streams
  }

  /** Returns the shared object for a stream, even if its file does not exist yet. */
  async file(key: StreamKey): Promise<StreamFile> {
    const name = streamName(key)
    if (this.#closed) throw new ProblemError('busy', 'This agent is stopping.')
    let file = this.#files.get(name)
    if (!file) {
      this.#trim()
      file = new StreamFile(path.join(this.#directory, name), (sha256) => this.onDamaged(key, sha256))
      this.#files.set(name, file)
      this.#opened.emit(name)
    }
    return file.load()
  }

  /** Returns the stream if it is stored on this node. */
  async find(key: StreamKey): Promise<StreamFile | undefined> {
    const name = streamName(key)
    if (
      !this.#files.has(name) &&
      !(await stat(path.join(this.#directory, `${name}.jsonl`)).catch(whenAbsent))
    )
      return undefined
    const file = await this.file(key)
    return file.exists ? file : undefined
  }

  /** Like `find`, but waits up to `ms` for the stream to begin. */
  async awaitStream(key: StreamKey, ms: number): Promise<StreamFile | undefined> {
    const name = streamName(key)
    const found = await this.find(key)
    if (found) return found
    const signal = AbortSignal.timeout(ms)
    if (!this.#files.has(name)) await once(this.#opened, name, { signal }).catch(() => undefined)
    const file = await this.#files.get(name)?.load()
    if (file && !file.exists) await file.changed(signal)
    return this.find(key)
  }

  /** Appends complete lines and returns the new size. The write is durable if `sync` is true. */
  async append(key: StreamKey, lines: Buffer, sync: boolean): Promise<number> {
    this.admitAppend(key, lines.length)
    return (await this.file(key)).append(lines, sync)
  }

  /** Receives a sealed stream from another node. It becomes visible only when it is complete. */
  async receive(key: StreamKey, body: AsyncIterable<Buffer>, sha256: string): Promise<void> {
    const name = streamName(key)
    const base = path.join(this.#directory, name)
    const part = `${base}.part`
    this.checkSpace('copies')
    await mkdir(path.dirname(base), { recursive: true, mode: 0o700 })
    try {
      const sums = await written(part, body)
      if (sums.sha256 !== sha256)
        throw new ProblemError('internal', `Stream ${name} was corrupted in transit.`)
      await sums.save(`${base}.sums`)
      const before = this.#files.get(name)
      // The readers of a repaired stream go on.
      if (before?.sealed?.sha256 !== sha256) await before?.forget()
      await rename(part, `${base}.jsonl`)
      await syncFolder(path.dirname(base))
      await writeWhole(`${base}.sealed`, JSON.stringify({ sha256, bytes: sums.bytes }))
      this.#files.delete(name)
    } finally {
      await rm(part, { force: true })
    }
  }

  /**
   * Throws ProblemError `disk_low` if space is too low for this use. Replicas are rejected long before running work.
   */
  checkSpace(use: 'copies' | 'running'): void {
    this.#space.check(use === 'running' ? runningShare : 1)
  }

  /** Throws ProblemError `disk_low` if a running task may not append this many bytes. */
  admitAppend(key: StreamKey, bytes: number): void {
    try {
      this.checkSpace('running')
      this.#allowanceUsed.clear()
    } catch (error) {
      const used = (this.#allowanceUsed.get(streamName(key)) ?? 0) + bytes
      if (key.kind !== 'log' || used > logAllowance.bytes) throw error
      this.#space.check(logAllowance.share)
      this.#allowanceUsed.set(streamName(key), used)
    }
  }

  /** Delete one stream of a task. */
  async remove(key: StreamKey): Promise<void> {
    const name = streamName(key)
    await this.#files.get(name)?.forget()
    this.#files.delete(name)
    const base = path.join(this.#directory, name)
    for (const suffix of ['sealed', 'sums', 'jsonl']) await rm(`${base}.${suffix}`, { force: true })
    // This succeeds only if it was the task's last stream.
    await rmdir(path.dirname(base)).catch(() => undefined)
  }

  async *list(skips?: (task: string) => boolean): AsyncGenerator<HeldStream> {
    // There can be so many tasks that reading them at once would block the event loop.
    for await (const { name } of await opendir(this.#directory, { bufferSize: 256 }))
      if (!skips?.(name)) yield* this.listOf(name)
  }

  async *listOf(task: string): AsyncGenerator<HeldStream> {
    for (const file of await readdir(path.join(this.#directory, task)).catch(() => [])) {
      const key = file.endsWith('.jsonl') ? parseStreamName(`${task}/${file.slice(0, -6)}`) : undefined
      const found = key && (await stat(path.join(this.#directory, task, file)).catch(whenAbsent))
      if (found) yield { ...key, touched: found.mtimeMs }
    }
  }

  /** Ends all waiting readers. Acknowledged data is already on disk. */
  async close(): Promise<void> {
    this.#closed = true
    const open = [...this.#files.values()]
    this.#files.clear()
    await Promise.all(open.map((file) => file.forget()))
  }

  #trim(): void {
    if (this.#files.size < remembered) return
    for (const [name, file] of this.#files) if (file.settled) this.#files.delete(name)
  }
}

async function written(file: string, body: AsyncIterable<Buffer>): Promise<BlockSums> {
  const digester = new Digester()
  await using handle = await open(file, 'w', 0o600)
  try {
    let bytes = 0
    for await (const block of body) {
      digester.update(block)
      await writeAll(handle, block, bytes)
      bytes += block.length
    }
    await handle.sync()
    return digester.finish()
  } catch (error) {
    throw diskProblem(error)
  }
}
