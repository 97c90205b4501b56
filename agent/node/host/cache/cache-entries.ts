// An entry of the tree cache is a directory with its content, a description, and a list of its linked files.
import { randomUUID } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import { createReadStream, existsSync } from 'node:fs'
import { appendFile, mkdir, open, readFile, rename, rm, stat, utimes, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { TreeEntry } from '../../../../contract/index.ts'
import { nameOf, parentOf } from '../../../../contract/trees/path.ts'
import { Lane } from '../../../store/disk.ts'
import { isDiskFull } from '../../../store/space.ts'
import type { BlobFiles } from '../../../store/store.ts'
import { Directory } from '../../../store/trees/directory.ts'
import { parseManifest } from '../../../store/trees/manifest.ts'
import { linkableFile } from '../../../store/trees/large-files.ts'
import { absent, readJson, removeTree, writeJson } from '../files.ts'
import { flush, Flushes } from '../flushes.ts'
import { bootId } from '../proc.ts'
import { ask } from '../tool.ts'

/** The name of the cached file or directory inside its cache entry. */
export const contentName = 'content'
/** A starting task relies on an earlier verification for this long. */
export const trustMs = 24 * 3600_000
/** By this age in ms, the kernel has written most of an entry by itself. */
const flushAfterMs = 30_000
/** File times lag the clock by up to a scheduler tick. */
const tickMs = 20

/** Old entries have none. */
interface Description {
  /** It differs from that of an earlier entry with the same name. */
  readonly id: string
  /** The digest of the tree, or `dataset:ID` for data from a storage. */
  readonly origin?: string | undefined
  /** Set until the files are known to be on the disk: the boot ID and the time (ms since 1970) of their writing. */
  readonly unflushed?: { readonly boot: string; readonly at: number } | undefined
}

/** When the last successful verification of an entry began, and the last that read every file, in ms since 1970. */
interface Verified {
  at: number
  fullAt: number
}

/** With this file, a restarted agent does not read a large model again. A restarted host does. */
const verifiedOf = (entry: string) => path.join(entry, 'verified')
const descriptionOf = (entry: string) => path.join(entry, 'entry.json')
export const linksOf = (entry: string) => path.join(entry, 'links.jsonl')

/** A corrupt description reads as that of an entry that was written before a crash. */
const readDescription = (entry: string) =>
  readJson(descriptionOf(entry)).catch((error: unknown) => {
    if (!(error instanceof SyntaxError)) throw error
    return { id: '', unflushed: { boot: '', at: 0 } }
  }) as Promise<Description | undefined>

const writeDescription = (entry: string, description: Description): Promise<void> =>
  writeJson(descriptionOf(entry), description)

/** Creates entries, and knows whether they can be trusted: after a crash of the host, and after damage to a linked file. */
export class CacheEntries {
  readonly #flushes: Flushes
  readonly #list: () => Promise<string[]>
  readonly #files: BlobFiles | undefined
  readonly #verified = new Map<string, Verified & { lane: Lane }>()
  readonly #events = new EventEmitter().setMaxListeners(0)
  readonly #flushing = new Lane()
  #hasUnflushed = true

  /** `tasks` is the directory of the attempts. */
  constructor(tasks: string, list: () => Promise<string[]>, files: BlobFiles | undefined) {
    this.#flushes = new Flushes(tasks)
    this.#list = list
    this.#files = files
  }

  /** Whether the entry with this content exists, and cannot have lost writes in a crash. */
  async has(content: string): Promise<boolean> {
    const { unflushed } = (await readDescription(path.dirname(content))) ?? {}
    return existsSync(content) && !(unflushed && (await this.#flushes.hasCrashed(unflushed.boot)))
  }

  /** Has `write` create the content of an entry unless it is usable. Calls for one entry must not overlap. */
  async create(entry: string, write: (content: string) => Promise<void>, origin?: string): Promise<void> {
    if (await this.has(path.join(entry, contentName))) {
      await utimes(entry, new Date(), new Date())
      if (await readDescription(entry)) return
      // Among old entries, only datasets still have the same names.
      if (path.basename(entry).startsWith('dataset-'))
        await allowWrites(path.join(entry, contentName)).catch(() => undefined)
      return writeDescription(entry, { id: randomUUID(), origin })
    }
    await discard(entry)
    this.#verified.delete(entry)
    const id = randomUUID()
    const draft = `${entry}.${id}`
    await mkdir(draft, { recursive: true, mode: 0o700 })
    try {
      await write(path.join(draft, contentName))
      await writeDescription(draft, { id, origin, unflushed: { boot: bootId(), at: Date.now() } })
      await rename(draft, entry)
      this.#hasUnflushed = true
    } finally {
      await removeTree(draft)
    }
  }

  async described(): Promise<(Description & { entry: string })[]> {
    const all = []
    for (const entry of await this.#list()) {
      const description = !path.extname(entry) && (await readDescription(entry))
      if (description) all.push({ ...description, entry })
    }
    return all
  }

  /** Writes new entries to disk, so that they survive a crash. No task waits for this. Never throws. */
  async flush(minAgeMs = flushAfterMs): Promise<void> {
    if (!this.#hasUnflushed || this.#flushing.busy) return
    this.#hasUnflushed = false
    await this.#flushing.run(() => this.#flush(minAgeMs)).catch(() => (this.#hasUnflushed = true))
  }

  async #flush(minAgeMs: number): Promise<void> {
    for (const entry of this.#verified.keys()) if (!existsSync(entry)) this.#verified.delete(entry)
    const flushed = new Set<string>()
    for (const { entry, id, origin, unflushed } of await this.described()) {
      if (!unflushed || (await this.#flushes.hasCrashed(unflushed.boot))) continue
      if (Math.abs(Date.now() - unflushed.at) < minAgeMs) {
        this.#hasUnflushed = true
        continue
      }
      const root = path.dirname(entry)
      if (!flushed.has(root)) await flush(root, AbortSignal.timeout(3_600_000))
      flushed.add(root)
      if ((await readDescription(entry))?.id === id) await writeDescription(entry, { id, origin })
    }
  }

  /** Returns the IDs of the entries that have links, by the paths of their content. */
  async idsOf(uses: readonly { readonly source: string }[]): Promise<Record<string, string>> {
    const ids: Record<string, string> = {}
    for (const { source } of uses) {
      const entry = path.dirname(source)
      if (existsSync(linksOf(entry))) ids[source] = (await readDescription(entry))?.id ?? ''
    }
    return ids
  }

  /**
   * Verifies the linked files of an entry, and deletes it if one is damaged. The entry is `gone` for its other users then.
   * A file that was verified within `maxAgeMs`, and has not changed, is not read again.
   */
  verify(
    content: string,
    id: string,
    maxAgeMs: number,
    signal: AbortSignal,
  ): Promise<'intact' | 'damaged' | 'gone'> {
    const entry = path.dirname(content)
    const last = this.#verified.get(entry) ?? { lane: new Lane(), at: 0, fullAt: 0 }
    this.#verified.set(entry, last)
    const exists = async () => (await this.has(content)) && (await readDescription(entry))?.id === id
    return last.lane.run(async () => {
      if (!(await exists())) return 'gone'
      if (!last.at) Object.assign(last, await readVerified(entry, id))
      const began = Date.now() - tickMs
      const since = began - last.fullAt > maxAgeMs || began < last.at ? 0 : last.at
      if (!this.#files || (await areLinksIntact(entry, this.#files, since, signal))) {
        Object.assign(last, { at: began }, !since && { fullAt: began })
        await writeVerified(entry, id, last)
        return 'intact'
      }
      if (await exists()) await discard(entry)
      this.#events.emit('damage')
      return 'damaged'
    })
  }

  /** Resolves when any entry is found to be damaged, or when `signal` aborts. */
  async nextDamage(signal: AbortSignal): Promise<void> {
    await once(this.#events, 'damage', { signal }).catch(() => undefined)
  }
}

async function readVerified(entry: string, id: string): Promise<Verified | undefined> {
  const [at, fullAt, scope] = (await readFile(verifiedOf(entry), 'utf8').catch(absent))?.split(' ') ?? []
  return scope === `${bootId()}/${id}` ? { at: Number(at), fullAt: Number(fullAt) } : undefined
}

async function writeVerified(entry: string, id: string, { at, fullAt }: Verified): Promise<void> {
  await writeFile(verifiedOf(entry), `${at} ${fullAt} ${bootId()}/${id}`).catch(
    (error: NodeJS.ErrnoException) => {
      if (!isDiskFull(error)) absent(error)
    },
  )
}

/** The rename keeps a crash from leaving half an entry. */
export async function discard(at: string): Promise<void> {
  const trash = `${at.replace(/\.[\w-]+$/, '')}.${randomUUID()}`
  await rename(at, trash).catch(absent)
  await removeTree(trash)
}

/** Makes copied files writable, so that a read-only mount of them gives EROFS instead of EACCES. */
export async function allowWrites(content: string): Promise<void> {
  await ask('find', [content, '-type', 'f', '-links', '1', '-exec', 'chmod', 'a+w', '{}', '+'], 3_600_000)
}

/** Yields the files of a new entry unchanged, and lists those that may be links. `prefix` makes their paths relative to it. */
export async function* listingLinks(
  entry: string,
  files: AsyncIterable<TreeEntry>,
  prefix = '',
): AsyncGenerator<TreeEntry> {
  await rm(linksOf(entry), { force: true })
  for await (const file of files) {
    const { sha256 } = linkableFile(file) ?? {}
    if (sha256) await appendFile(linksOf(entry), `${JSON.stringify({ path: prefix + file.path, sha256 })}\n`)
    yield file
  }
}

/** Returns whether the linked files are intact. It skips those that have not changed since `since`, in ms since 1970. */
async function areLinksIntact(
  entry: string,
  files: BlobFiles,
  since: number,
  signal: AbortSignal,
): Promise<boolean> {
  if (!existsSync(linksOf(entry))) return true
  let isIntact = true
  // Links cost no disk, so a small upload could otherwise cause hours of reading.
  const seen = new Set<bigint>()
  // It goes on after a damaged file, so that all of them are repaired before the next task.
  for await (const { path: inside, sha256 = '' } of parseManifest(createReadStream(linksOf(entry)))) {
    signal.throwIfAborted()
    await using parent = await Directory.below({ base: entry, path: parentOf(inside) }).catch(absent)
    const stats = parent && (await stat(parent.at(nameOf(inside)), { bigint: true }).catch(absent))
    if (!stats) return false
    if (seen.has(stats.ino) || (Number(stats.ctimeMs) < since && !files.isDamaged(sha256))) continue
    seen.add(stats.ino)
    await using file = await open(parent.at(nameOf(inside)), 'r')
    if (!(await files.isIntact(file, sha256, signal))) isIntact = false
  }
  return isIntact
}
