import { createHash, hash, randomUUID } from 'node:crypto'
import { readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import type { Part } from '../../contract/trees/entry.ts'
import { makeDirectory } from '../connection/directory.ts'
import type { Terminal } from '../terminal.ts'
import type { LocalEntry } from './scan.ts'

const filesPerLine = 1000
const retentionMs = 30 * 86_400_000

export interface CachedFile {
  readonly path: string
  readonly stamp?: string | undefined
  readonly sha256?: string | undefined
  readonly parts?: Part[] | undefined
}

export function cacheDirectory(env: Terminal['env'], name: string): string {
  const base = env.XDG_CACHE_HOME || env.LOCALAPPDATA || path.join(env.HOME || os.homedir(), '.cache')
  return path.join(base, 'submarine', name)
}

const shortHash = (text: string) => hash('sha256', text).slice(0, 24)

/**
 * Remembers the last upload of a directory for each cluster and user. It only saves work: a cache that is missing,
 * damaged or read-only is ignored.
 */
export class UploadCache {
  readonly #directory: string
  readonly #prefix: string
  readonly #loaded = new Map<string, Map<string, CachedFile>>()

  /** `source` identifies what is uploaded: the directory, and the rules that select its files. */
  constructor(env: Terminal['env'], source: string) {
    this.#directory = cacheDirectory(env, 'uploads')
    this.#prefix = `${shortHash(source)}-`
  }

  /** Returns the files of the last upload by one user to one cluster, by path. */
  load(account: string): Promise<ReadonlyMap<string, CachedFile>> {
    return this.#read(this.#prefix + shortHash(account))
  }

  /** Returns the files of the last upload to any cluster, by path. */
  async latest(): Promise<ReadonlyMap<string, CachedFile>> {
    const [newest] = (await this.#stored(this.#prefix)).toSorted((a, b) => b.savedAt - a.savedAt)
    return newest ? this.#read(newest.name) : new Map()
  }

  async save(account: string, entries: readonly LocalEntry[]): Promise<void> {
    const files = entries.filter(({ type }) => type === 'file')
    const temporary = path.join(this.#directory, randomUUID())
    try {
      await makeDirectory(this.#directory, 0o700)
      const lines = [...linesOf(files)]
      const digest = lines.reduce((all, line) => all.update(line), createHash('sha256')).digest('hex')
      await writeFile(temporary, [digest, ...lines], { mode: 0o600 })
      await rename(temporary, path.join(this.#directory, this.#prefix + shortHash(account)))
      for (const { name, savedAt } of await this.#stored(''))
        if (Date.now() - savedAt > retentionMs) await rm(path.join(this.#directory, name), { force: true })
    } catch {
      await rm(temporary, { force: true }).catch(() => undefined)
    }
  }

  async #read(name: string): Promise<Map<string, CachedFile>> {
    const loaded = this.#loaded.get(name)
    if (loaded) return loaded
    const stored = await readFile(path.join(this.#directory, name)).catch(() => Buffer.alloc(0))
    // The file starts with the SHA-256 of its JSON. Damaged parts would give a task the wrong content.
    const isIntact = hash('sha256', stored.subarray(64)) === stored.toString('latin1', 0, 64)
    const byPath = new Map<string, CachedFile>()
    for (let at = 64, end = 0; isIntact && at < stored.length; at = end) {
      end = stored.indexOf('\n', at) + 1 || stored.length
      for (const file of JSON.parse(
        `[${stored.toString('utf8', at + 1, end).replace(/]$/, '')}]`,
      ) as CachedFile[])
        byPath.set(file.path, file)
    }
    this.#loaded.set(name, byPath)
    return byPath
  }

  async #stored(prefix: string): Promise<{ name: string; savedAt: number }[]> {
    const names = (await readdir(this.#directory).catch(() => [])).filter((name) => name.startsWith(prefix))
    const savedAt = async (name: string) =>
      (await stat(path.join(this.#directory, name)).catch(() => undefined))?.mtimeMs ?? 0
    return Promise.all(names.map(async (name) => ({ name, savedAt: await savedAt(name) })))
  }
}

/** Yields a JSON array in lines of many files, because millions of them do not fit into one string. */
function* linesOf(files: readonly LocalEntry[]): Generator<Buffer> {
  for (let from = 0; from === 0 || from < files.length; from += filesPerLine) {
    const records = files
      .slice(from, from + filesPerLine)
      .map(({ path: at, stamp, sha256, parts }) => JSON.stringify({ path: at, stamp, sha256, parts }))
    yield Buffer.from(`${from ? '\n,' : '['}${records.join()}`)
  }
  yield Buffer.from(']')
}

/** Returns the cached record of a file that has not changed since. */
export function unchanged(
  cached: ReadonlyMap<string, CachedFile>,
  entry: LocalEntry,
): CachedFile | undefined {
  const found = cached.get(entry.path)
  return entry.stamp !== undefined && found?.stamp === entry.stamp ? found : undefined
}
