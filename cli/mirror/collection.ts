import { createReadStream } from 'node:fs'
import { mkdir, mkdtemp, rm, statfs, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import pMap from 'p-map'
import { type Dispatcher, fetch } from 'undici'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { bodyFrom } from '../../contract/hub/repository.ts'
import {
  hubFile,
  type HubSnapshot,
  uploadTimesFile,
  wheelsDirectory,
  wheelsFile,
} from '../../contract/mirror/content.ts'
import { nameOf, parentOf } from '../../contract/trees/path.ts'
import { UsageError } from '../failure.ts'
import { ProgressLine } from '../output/progress.ts'
import type { Terminal } from '../terminal.ts'
import { cacheDirectory } from '../transfer/upload-cache.ts'
import { requiresPython } from './distribution.ts'
import {
  bytesToDownload,
  cachedDownload,
  describeFile,
  pruneCache,
  type RemoteFile,
  type StoredFile,
} from './download-cache.ts'
import { NetworkSettings } from './network-settings.ts'
import type { MirrorRequest } from './request.ts'
import { UploadDates } from './upload-dates.ts'

/** The files that a mirror already has: the SHA-256 of each path. */
export type Inventory = ReadonlyMap<string, string>

/** The content of one import while it is put together. Paths are those of contract/mirror/content.ts. */
export class Collection {
  readonly terminal: Terminal
  readonly inventory: Inventory
  readonly cache: string
  /** A temporary directory. It is in the cache, because /tmp can be small. */
  readonly work: string
  readonly settings: NetworkSettings
  readonly dispatcher: Dispatcher
  readonly files = new Map<string, RemoteFile | StoredFile>()
  readonly dates = new UploadDates()
  readonly snapshots: HubSnapshot[] = []
  /** The entries of each conda subdirectory's repodata.json, by file name. */
  readonly condaRecords = new Map<string, Map<string, object>>()
  /** The GPUs of the cluster that gets the content, if they are known. */
  gpus: MirrorRequest['gpus']

  constructor(terminal: Terminal, inventory: Inventory, work: string) {
    this.terminal = terminal
    this.inventory = inventory
    this.cache = path.dirname(work)
    this.work = work
    this.settings = new NetworkSettings(terminal.env)
    this.dispatcher = this.settings.dispatcher()
  }

  /** Runs a job with a new collection, and deletes its temporary files afterwards. */
  static async with<T>(
    terminal: Terminal,
    inventory: Inventory,
    job: (collection: Collection) => Promise<T>,
  ): Promise<T> {
    const cache = cacheDirectory(terminal.env, 'mirror')
    await mkdir(cache, { recursive: true, mode: 0o700 })
    await pruneCache(cache)
    const collection = new Collection(terminal, inventory, await mkdtemp(path.join(cache, 'work-')))
    try {
      return await job(collection)
    } finally {
      await collection.dispatcher.destroy()
      await rm(collection.work, { recursive: true, force: true })
    }
  }

  /** Describes the file at an HTTP or file: URL. */
  remote(address: string, bytes?: number, checksum?: string): RemoteFile {
    const { dispatcher, settings } = this
    settings.learnLogins([address])
    const url = Object.assign(new URL(address), { username: '', password: '' })
    async function* read(start: number): AsyncGenerator<Uint8Array, void> {
      if (url.protocol === 'file:') return yield* createReadStream(fileURLToPath(url), { start })
      const headers = {
        ...settings.headersFor(url),
        'accept-encoding': 'identity',
        ...(start && { range: `bytes=${start}-` }),
      }
      const response = await fetch(url, { dispatcher, headers })
      if (response.ok) return yield* bodyFrom(response, start)
      await response.body?.cancel()
      // An earlier command had received the last byte.
      if (response.status === 416) return
      const message = `${url.origin}${url.pathname} answered with status ${response.status}.`
      if (![401, 403, 404].includes(response.status)) throw new Error(message)
      throw new UsageError(message, 'If the server needs a login, add it to ~/.netrc.')
    }
    return { name: decodeURIComponent(nameOf(url.pathname)), bytes, checksum, read }
  }

  /** Writes a small file into the temporary directory. */
  async store(text: string): Promise<StoredFile> {
    const location = path.join(this.work, crypto.randomUUID())
    await writeFile(location, text)
    return describeFile(location)
  }

  /** The known size of the files. */
  get bytes(): number {
    return [...this.files.values()].reduce((sum, { bytes = 0 }) => sum + bytes, 0)
  }

  /** Not every index lists sizes. */
  get summary(): string {
    const isExact = [...this.files.values()].every(({ bytes }) => bytes !== undefined)
    return `${counted(this.files.size, 'file')} (${isExact ? '' : 'at least '}${formatBytes(this.bytes)})`
  }

  /** Downloads the files, and returns them with the indexes that describe them. */
  async download(): Promise<Map<string, StoredFile>> {
    await this.#checkSize()
    this.terminal.err(`Downloading ${this.summary} …\n`)
    const progress = new ProgressLine(this.terminal, 'Downloading')
    const total = this.bytes
    let done = 0
    const fetchOne = async ([at, file]: [string, RemoteFile | StoredFile]) => {
      let before = 0
      const onBytes = (bytes: number) => {
        progress.update((done += bytes - before), done > total ? undefined : total)
        before = bytes
      }
      return [at, 'read' in file ? await cachedDownload(this.cache, file, onBytes) : file] as const
    }
    const files = new Map(
      await pMap(this.files, fetchOne, { concurrency: 4 }).finally(() => progress.clear()),
    )
    for (const [at, value] of await this.#indexesOf(files))
      files.set(at, await this.store(JSON.stringify(value)))
    return files
  }

  async #checkSize(): Promise<void> {
    const { bavail, bsize } = await statfs(this.cache)
    const hint = 'Add fewer names at a time, or select files with hf://ORG/NAME/PATH.'
    const needed = [...this.files.values()].reduce(
      (sum, file) => sum + ('read' in file ? bytesToDownload(this.cache, file) : 0),
      0,
    )
    if (needed > bavail * bsize)
      throw new UsageError(
        `The download needs ${formatBytes(needed)}, but only ${formatBytes(bavail * bsize)} are free in ${this.cache}.`,
        `Set XDG_CACHE_HOME to a directory on a larger disk. ${hint}`,
      )
  }

  async #indexesOf(files: ReadonlyMap<string, StoredFile>): Promise<Map<string, object>> {
    const indexes = new Map<string, object>(this.snapshots.length ? [[hubFile, this.snapshots]] : [])
    const pythons: Record<string, string | undefined> = {}
    for (const [at, { location }] of files)
      if (parentOf(at) === wheelsDirectory) pythons[nameOf(at)] = await requiresPython(location, nameOf(at))
    if (Object.keys(pythons).length) indexes.set(wheelsFile, pythons)
    const times = this.dates.indexOf(files)
    if (Object.keys(times).length) indexes.set(uploadTimesFile, times)
    for (const [directory, records] of this.condaRecords) {
      const having = (end: string) => Object.fromEntries([...records].filter(([name]) => name.endsWith(end)))
      const index = {
        info: { subdir: nameOf(directory) },
        packages: having('.bz2'),
        'packages.conda': having('.conda'),
      }
      indexes.set(`${directory}/repodata.json`, index)
    }
    return indexes
  }
}
