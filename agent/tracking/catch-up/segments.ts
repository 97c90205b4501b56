import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { constants, crc32, zstdCompress } from 'node:zlib'
import pLimit from 'p-limit'
import type { Logger } from 'pino'
import { failedWith } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { TrackingBatchRow } from '../../state/tracking/rows.ts'
import { batchesAfter, trackingOf } from '../../state/tracking/rules.ts'
import { serversOf } from '../../state/tasks/servers.ts'
import { hasCode, whenAbsent } from '../../store/disk.ts'
import type { Space } from '../../store/store.ts'

/** The batches after one log index, up to and including another. */
interface Segment {
  readonly after: number
  readonly through: number
  readonly time: number
  /** The size of the file, or 0 until it is written. */
  bytes: number
  written?: Promise<void>
}

const groupBytes = 1 << 20
/** If the disk is slower than Raft, further batches are dropped, and later fetched from another node. */
const maxUnwrittenBytes = 128 << 20
const maxAgeMs = 7 * 24 * 3600_000
const compression = { chunkSize: groupBytes / 2, params: { [constants.ZSTD_c_compressionLevel]: 1 } }

const nameOf = ({ after, through }: Segment) => `${after}-${through}`

function checksumOf(segment: Segment, content: Buffer): Buffer {
  const sum = Buffer.alloc(4)
  sum.writeUInt32BE(crc32(content, crc32(nameOf(segment))))
  return sum
}

/** Splits consecutive batches into groups of about 1 MiB. */
export function* groupsOf(batches: readonly TrackingBatchRow[]): Generator<TrackingBatchRow[]> {
  let group: TrackingBatchRow[] = []
  let bytes = 0
  for (const batch of batches) {
    group.push(batch)
    if ((bytes += batch.bytes) < groupBytes) continue
    yield group
    group = []
    bytes = 0
  }
  if (group.length) yield group
}

/**
 * Stores the batches that leave the replicated state, for databases that have not applied them yet. A segment's file is
 * a CRC-32 and the batches as JSON, compressed with Zstandard. Segments are a cache, and can have gaps.
 */
export class Segments {
  /** The oldest segments are deleted beyond this size, which holds about 100 million points. */
  maxBytes = 1024 ** 3
  readonly #directory: string
  readonly #space: Space | undefined
  /** By name, oldest first. */
  readonly #all = new Map<string, Segment>()
  readonly #writing = pLimit(8)
  #bytes = 0
  #unwrittenBytes = 0
  #unsubscribe: (() => void) | undefined

  constructor(directory: string, space?: Space) {
    this.#directory = directory
    this.#space = space
  }

  get isEmpty(): boolean {
    return !this.#all.size
  }

  async load(): Promise<void> {
    await mkdir(this.#directory, { recursive: true, mode: 0o700 })
    const names = (await readdir(this.#directory)).filter((name) => /^\d+-\d+$/.test(name))
    const found = await this.#writing.map(names, async (name) => {
      const [after = 0, through = 0] = name.split('-').map(Number)
      const { size, mtimeMs } = await stat(join(this.#directory, name))
      this.#bytes += size
      return { after, through, bytes: size, time: mtimeMs }
    })
    for (const segment of found.sort((a, b) => a.after - b.after)) this.#all.set(nameOf(segment), segment)
  }

  /** Stores the batches that the state of the node `self` trims from now on. Only the first call has an effect. */
  follow(source: Pick<Cluster, 'state' | 'onApplied'>, self: string, log: Logger): void {
    let state = source.state()
    this.#unsubscribe ??= source.onApplied(() => {
      const before = state
      state = source.state()
      const { trimmed } = trackingOf(state)
      if (trimmed === trackingOf(before).trimmed || state.nodes.get(self)?.tie_breaker) return
      if (serversOf(state).every(({ id }) => id === self)) return
      const batches = batchesAfter(before, 0).filter((batch) => batch.resource_version <= trimmed)
      for (const group of groupsOf(batches)) this.#add(group, log)
    })
  }

  /** Returns the verified content of the segment that has the first batch after a log index, if there is one. */
  async after(index: number): Promise<Buffer | undefined> {
    for (const segment of this.#all.values()) {
      if (index < segment.after || index >= segment.through) continue
      await segment.written
      const file = await readFile(this.#pathOf(segment)).catch((error: unknown) =>
        hasCode(error, 'EIO') ? undefined : whenAbsent(error),
      )
      if (file?.subarray(0, 4).equals(checksumOf(segment, file.subarray(4)))) return file.subarray(4)
      await this.#delete(segment)
    }
    return undefined
  }

  /** Deletes the segments up to a log index, and those older than a week. */
  async sweep(index: number): Promise<void> {
    for (const segment of [...this.#all.values()]) {
      if (segment.through > index && Date.now() - segment.time < maxAgeMs) continue
      await segment.written
      await this.#delete(segment)
    }
  }

  async close(): Promise<void> {
    this.#unsubscribe?.()
    for (const { written } of this.#all.values()) await written
  }

  #add(batches: readonly TrackingBatchRow[], log: Logger): void {
    const after = batches[0]?.previous ?? 0
    const segment: Segment = {
      after,
      through: batches.at(-1)?.resource_version ?? 0,
      time: Date.now(),
      bytes: 0,
    }
    if (this.#unwrittenBytes > maxUnwrittenBytes || this.#all.has(nameOf(segment))) return
    const bytes = batches.reduce((sum, batch) => sum + batch.bytes, 0)
    this.#unwrittenBytes += bytes
    this.#all.set(nameOf(segment), segment)
    segment.written = this.#writing(() => this.#write(segment, batches))
      .catch((err: unknown) => {
        if (!failedWith(err, 'disk_low'))
          log.warn({ err }, 'failed to store run data for nodes that are behind')
      })
      .finally(() => (this.#unwrittenBytes -= bytes))
  }

  async #write(segment: Segment, batches: readonly TrackingBatchRow[]): Promise<void> {
    this.#space?.check()
    const content = await promisify(zstdCompress)(JSON.stringify(batches), compression)
    const file = Buffer.concat([checksumOf(segment, content), content])
    await writeFile(this.#pathOf(segment), file, { mode: 0o600 })
    this.#bytes += segment.bytes = file.length
    for (const oldest of this.#all.values()) {
      if (this.#bytes <= this.maxBytes) break
      if (oldest.bytes) await this.#delete(oldest)
    }
  }

  async #delete(segment: Segment): Promise<void> {
    if (this.#all.delete(nameOf(segment))) this.#bytes -= segment.bytes
    await rm(this.#pathOf(segment), { force: true })
  }

  #pathOf(segment: Segment): string {
    return join(this.#directory, nameOf(segment))
  }
}
