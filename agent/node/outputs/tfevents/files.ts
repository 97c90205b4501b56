import { constants, type Stats } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import type { TreeEntry, WorkloadSpec } from '../../../../contract/index.ts'
import { comparePaths, nameOf, parentOf } from '../../../../contract/trees/path.ts'
import { Directory } from '../../../store/trees/directory.ts'
import { listTree } from '../../../store/trees/walk.ts'
import type { AttemptFolder } from '../../attempt/folders.ts'
import { markers, OutputRules, unsyncedPrefix, isEventFile } from '../../attempt/output-rules.ts'
import { readBaseline } from '../../attempt/baseline.ts'

export const eventFilesPerTask = 1000

const createdAt = (path: string) => Number(/tfevents\.(\d{1,15})/.exec(nameOf(path))?.[1] ?? 0)

/** The event files that an attempt has written. Their paths start with code/ or output/. */
export class EventFiles {
  /** The last known size of each file in bytes, oldest file first. */
  readonly sizes = new Map<string, number>()
  readonly directories = new Set<string>()
  readonly #directory: AttemptFolder
  readonly #spec: WorkloadSpec
  #uploaded: Set<string> | undefined

  constructor(directory: AttemptFolder, spec: WorkloadSpec) {
    this.#directory = directory
    this.#spec = spec
  }

  /** Looks for new files. Returns false if there are too many. */
  async scan(signal: AbortSignal): Promise<boolean> {
    const found: TreeEntry[] = []
    const free = eventFilesPerTask - this.sizes.size
    for await (const entry of listTree(this.#directory.root, {
      skip: new OutputRules(this.#spec).skip,
      onlyFiles: (name) => name.includes('tfevents') || markers.includes(name),
      signal,
    })) {
      if (!isEventFile(entry) || this.sizes.has(entry.path) || entry.path.startsWith(unsyncedPrefix)) continue
      this.#uploaded ??= await this.#listUploaded()
      if (!this.#uploaded.has(entry.path) && found.push(entry) > free) break
    }
    found.sort((a, b) => createdAt(a.path) - createdAt(b.path) || comparePaths(a.path, b.path))
    for (const { path, bytes } of found.slice(0, free)) {
      this.sizes.set(path, bytes)
      this.directories.add(parentOf(path))
    }
    return found.length <= free
  }

  /** Opens a file that a scan has found. Returns undefined if it is gone, or was replaced with a symlink or a pipe. */
  async open(path: string): Promise<{ file: FileHandle; stats: Stats } | undefined> {
    if (!this.sizes.has(path)) return undefined
    const file = await openBelow(this.#directory.root, path).catch(() => undefined)
    const stats = await file?.stat().catch(() => undefined)
    if (!file || !stats?.isFile()) return void (await file?.close())
    this.sizes.set(path, stats.size)
    return { file, stats }
  }

  async #listUploaded(): Promise<Set<string>> {
    const paths = new Set<string>()
    for await (const entry of readBaseline(this.#directory)) if (isEventFile(entry)) paths.add(entry.path)
    return paths
  }
}

async function openBelow(root: string, path: string): Promise<FileHandle> {
  await using directory = await Directory.below({ base: root, path: parentOf(path) })
  return await open(
    directory.at(nameOf(path)),
    constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK,
  )
}
