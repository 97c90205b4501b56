import { hash, randomUUID } from 'node:crypto'
import { readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import type { Part } from '../../contract/trees/entry.ts'
import { makeDirectory } from '../connection/directory.ts'
import type { Terminal } from '../terminal.ts'
import type { LocalEntry } from './scan.ts'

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
    const files = entries
      .filter(({ type }) => type === 'file')
      .map(({ path: at, stamp, sha256, parts }): CachedFile => ({ path: at, stamp, sha256, parts }))
    const temporary = path.join(this.#directory, randomUUID())
    try {
      await makeDirectory(this.#directory, 0o700)
      const json = JSON.stringify(files)
      await writeFile(temporary, `${hash('sha256', json)}${json}`, { mode: 0o600 })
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
    const files = isIntact ? (JSON.parse(stored.toString('utf8', 64)) as CachedFile[]) : []
    const byPath = new Map(files.map((file) => [file.path, file]))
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

/** Returns the cached record of a file that has not changed since. */
export function unchanged(
  cached: ReadonlyMap<string, CachedFile>,
  entry: LocalEntry,
): CachedFile | undefined {
  const found = cached.get(entry.path)
  return entry.stamp !== undefined && found?.stamp === entry.stamp ? found : undefined
}
