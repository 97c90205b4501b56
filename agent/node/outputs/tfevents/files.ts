import { constants, type Stats } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import type { TreeEntry, WorkloadSpec } from '../../../../contract/index.ts'
import { comparePaths, nameOf, parentOf } from '../../../../contract/trees/path.ts'
import { Directory } from '../../../store/trees/directory.ts'
import { listTree } from '../../../store/trees/walk.ts'
import type { AttemptFolder } from '../../attempt/folders.ts'
import { markers, OutputRules, unsyncedPrefix, isEventFile } from '../../attempt/output-rules.ts'
import { readBaseline } from '../../attempt/baseline.ts'
import { CsvLog, lightningLog, mayBeCsvLog } from './csv-logs.ts'

export const eventFilesPerTask = 1000

const createdAt = (path: string) => Number(/tfevents\.(\d{1,15})/.exec(nameOf(path))?.[1] ?? 0)

/** The event files and CSV logs that an attempt has written. Their paths start with code/ or output/. */
export class EventFiles {
  /** The last known size of each event file in bytes, oldest file first. */
  readonly sizes = new Map<string, number>()
  readonly directories = new Set<string>()
  /** The files that may be CSV logs, oldest first. */
  readonly csvLogs = new Map<string, CsvLog>()
  readonly #directory: AttemptFolder
  readonly #spec: WorkloadSpec
  readonly #inheritedUntil: number
  /** The modification times of the files that came with the code, in µs. */
  #uploaded: Map<string, number> | undefined

  /** Files that are older than `inheritedUntil` (ms since 1970) are those of a resumed job, which has runs for them. */
  constructor(directory: AttemptFolder, spec: WorkloadSpec, inheritedUntil = 0) {
    this.#directory = directory
    this.#spec = spec
    this.#inheritedUntil = inheritedUntil
  }

  /** Looks for new files. Returns false if there are too many event files. */
  async scan(signal: AbortSignal): Promise<boolean> {
    const all: TreeEntry[] = []
    const tables: TreeEntry[] = []
    const free = eventFilesPerTask - this.sizes.size
    const isNew = ({ mtime_us }: TreeEntry) => mtime_us >= 1000 * this.#inheritedUntil
    const hasRoom = (name: string) =>
      this.csvLogs.size + tables.length < (name === lightningLog ? 2 : 1) * eventFilesPerTask
    for await (const entry of listTree(this.#directory.root, {
      skip: new OutputRules(this.#spec).skip,
      onlyFiles: (name) =>
        name.includes('tfevents') || markers.includes(name) || (mayBeCsvLog(name) && hasRoom(name)),
      signal,
    })) {
      const { type, path } = entry
      if (this.sizes.has(path) || this.csvLogs.has(path) || path.startsWith(unsyncedPrefix)) continue
      const isTable = type === 'file' && mayBeCsvLog(path) && /^(code|output)\//.test(path) && isNew(entry)
      if (!isEventFile(entry) && !isTable) continue
      this.#uploaded ??= await this.#listUploaded()
      if (isEventFile(entry)) {
        if (!this.#uploaded.has(path) && all.push(entry) > free) break
      } else if (this.#uploaded.get(path) !== entry.mtime_us && hasRoom(nameOf(path))) tables.push(entry)
    }
    for (const { path } of tables.sort((a, b) => a.mtime_us - b.mtime_us))
      this.csvLogs.set(path, new CsvLog(path))
    // An inherited file is the start of the curves that go on in its directory.
    const inUse = new Set(all.filter(isNew).map(({ path }) => parentOf(path)))
    const found = all.filter(({ path }) => inUse.has(parentOf(path)))
    found.sort((a, b) => createdAt(a.path) - createdAt(b.path) || comparePaths(a.path, b.path))
    for (const { path, bytes } of found.slice(0, free)) {
      this.sizes.set(path, bytes)
      this.directories.add(parentOf(path))
    }
    return all.length <= free
  }

  /** Opens an event file that a scan has found. Returns undefined like `openAny`. */
  async open(path: string): Promise<{ file: FileHandle; stats: Stats } | undefined> {
    const opened = this.sizes.has(path) ? await this.openAny(path) : undefined
    if (opened) this.sizes.set(path, opened.stats.size)
    return opened
  }

  /** Returns undefined if the file is gone, or was replaced with a symlink or a pipe. */
  async openAny(path: string): Promise<{ file: FileHandle; stats: Stats } | undefined> {
    const file = await openBelow(this.#directory.root, path).catch(() => undefined)
    const stats = await file?.stat().catch(() => undefined)
    return file && stats?.isFile() ? { file, stats } : void (await file?.close())
  }

  async #listUploaded(): Promise<Map<string, number>> {
    const times = new Map<string, number>()
    for await (const entry of readBaseline(this.#directory))
      if (isEventFile(entry) || mayBeCsvLog(entry.path)) times.set(entry.path, entry.mtime_us)
    return times
  }
}

async function openBelow(root: string, path: string): Promise<FileHandle> {
  await using directory = await Directory.below({ base: root, path: parentOf(path) })
  return await open(
    directory.at(nameOf(path)),
    constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK,
  )
}
