import { constants, createReadStream } from 'node:fs'
import { type FileHandle, open, rm } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { pMapIterable } from 'p-map'
import { ArtifactPath } from '../../../contract/index.ts'
import type { StoredOutput } from '../../state/state.ts'
import type { Blobs, ManifestLine } from '../../store/store.ts'
import { timeLimited } from '../../time-limit.ts'
import { type OutputFile, outputFiles, type Walked } from './output-files.ts'

export interface CollectOptions {
  readonly blobs: Pick<Blobs, 'put' | 'replicate'>
  readonly node: string
  /** File for the manifest while it grows. */
  readonly draft: string
  /** How long a second node may be waited for, ms, besides the time its size takes. */
  readonly patienceMs: number
  readonly signal: AbortSignal
}

export interface Collected {
  readonly kept: StoredOutput
  /** What was not kept, for people. */
  readonly notes: readonly string[]
}

/** Files handled at a time: enough to hide waiting for the disk and the other node. */
const parallel = 8
/** A slow network still copies this much in a second. */
const slowestBytesPerSecond = 2 * 1024 ** 2

/**
 * Stores every regular file under a directory in the blob store, then their manifest, each replicated to a second node
 * if possible. Memory use does not grow with the number or size of the files.
 */
export async function collect(folder: string, options: CollectOptions): Promise<Collected> {
  const { blobs, draft, signal } = options
  const copies = new Copies(options)
  const notes: string[] = []
  const links: Walked['links'] = []
  let [files, bytes] = [0, 0]
  const manifest = await open(draft, 'w', 0o600)
  const write = async (line: ManifestLine) => {
    await manifest.write(`${JSON.stringify(line)}\n`)
    files++
    bytes += line.bytes
  }
  try {
    const keep = async (file: OutputFile) => {
      signal.throwIfAborted()
      const line = await keepFile(file, blobs, notes)
      if (line) await copies.make(line)
      return line
    }
    for await (const line of pMapIterable(outputFiles(folder, { notes, links }), keep, {
      concurrency: parallel,
    }))
      if (line) await write(line)
    for (const line of links.length ? await linkLines(draft, links) : []) await write(line)
  } finally {
    await manifest.close()
  }
  const { sha256, bytes: size } = await blobs.put(createReadStream(draft))
  await copies.make({ sha256, bytes: size })
  await rm(draft, { force: true })
  return { kept: { files, bytes, sha256, holders: copies.holders() }, notes: summary(notes) }
}

/** Gives blobs a second holder, and knows who holds them all. */
class Copies {
  readonly #options: CollectOptions
  #holders: Set<string> | undefined
  #gaveUp = false

  constructor(options: CollectOptions) {
    this.#options = options
  }

  async make(blob: { readonly sha256: string; readonly bytes: number }): Promise<void> {
    const { blobs, node, patienceMs, signal } = this.#options
    const patience = timeLimited(signal, Math.ceil(patienceMs + (blob.bytes / slowestBytesPerSecond) * 1000))
    const holders = this.#gaveUp ? [node] : await blobs.replicate(blob.sha256, patience).catch(() => [node])
    signal.throwIfAborted()
    // When no second node could be had for one, the others need not wait as long again.
    if (patience.aborted) this.#gaveUp = true
    const held = new Set(holders)
    this.#holders = new Set([...(this.#holders ?? held)].filter((holder) => held.has(holder)))
  }

  holders(): string[] {
    return [...(this.#holders ?? [this.#options.node])]
  }
}

/** Links as the files they lead to, which are kept already. */
async function linkLines(draft: string, links: Walked['links']): Promise<ManifestLine[]> {
  const wanted = Map.groupBy(links, ({ to }) => to)
  const lines: ManifestLine[] = []
  for await (const text of createInterface({ input: createReadStream(draft), crlfDelay: Infinity })) {
    const line = JSON.parse(text) as ManifestLine
    for (const { path } of wanted.get(line.path) ?? [])
      if (ArtifactPath.safeParse(path).success) lines.push({ ...line, path })
  }
  return lines
}

async function keepFile(
  { path, at }: OutputFile,
  blobs: Pick<Blobs, 'put'>,
  notes: string[],
): Promise<ManifestLine | undefined> {
  if (!ArtifactPath.safeParse(path).success) {
    notes.push(`${JSON.stringify(path.slice(0, 200))} (invalid artifact name)`)
    return undefined
  }
  let file: FileHandle
  try {
    // Never through a link, and never waiting for the other end of a pipe.
    file = await open(at, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  } catch (error) {
    notes.push(`${path} (${(error as Error).message})`)
    return undefined
  }
  try {
    if (!(await file.stat()).isFile()) return undefined
    const stored = await blobs.put(file.createReadStream({ autoClose: false }))
    return { path, bytes: stored.bytes, sha256: stored.sha256 }
  } finally {
    await file.close()
  }
}

/** A few of many are enough for people. */
function summary(notes: readonly string[]): string[] {
  if (notes.length <= 20) return notes.map((note) => `not saved as an artifact: ${note}`)
  return [...summary(notes.slice(0, 20)), `and ${notes.length - 20} more`]
}
