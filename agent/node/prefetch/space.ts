// Accounts for the prefetched data that no task has used yet.
import { existsSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import type { BlobFiles } from '../../store/store.ts'
import { discard } from '../host/cache/cache-entries.ts'
import { readLevels } from '../host/disk/usage.ts'

/** The caches evict below two floors, so prefetched data goes before that. */
const minFloors = 2.25

/** A file system. `free` and `floor` are in bytes. */
export interface Disk {
  readonly device: number
  readonly free: number
  readonly floor: number
}

export function diskOf(directory: string, floor?: number): Disk {
  const { files, inodes } = readLevels(directory, undefined, floor)
  const free = inodes.free < minFloors * inodes.floor ? 0 : files.free
  return { device: statSync(directory).dev, free, floor: files.floor }
}

/** An amount of data on the file system of a directory. */
export interface Allocation {
  readonly directory: string
  readonly bytes: number
}

/** A cache entry or an image. */
export interface Droppable {
  /** Returns false once it is gone, or a task has used it. */
  readonly isUnused: () => boolean
  readonly drop: () => Promise<void>
}

/** This file has the size of an unused entry, so that a restarted agent still drops the entry first. */
const markerOf = (cached: string) => path.join(cached, '..', 'prefetched')

export class PrefetchSpace {
  readonly #diskOf: (directory: string) => Disk
  readonly #files: Pick<BlobFiles, 'release'> | undefined
  /** By image name or cache path, oldest first. */
  readonly #unused = new Map<string, Allocation & Droppable>()
  readonly #dropping = new Map<string, Promise<unknown>>()

  constructor(disks: (directory: string) => Disk, files?: Pick<BlobFiles, 'release'>) {
    this.#diskOf = disks
    this.#files = files
  }

  /** Takes over a cache entry if an earlier agent has prefetched it. */
  async load(cached: string, directory: string): Promise<void> {
    const text = await readFile(markerOf(cached), 'utf8').catch(() => undefined)
    if (text !== undefined) this.add(cached, { directory, bytes: Number(text) || 0 }, this.#entry(cached))
  }

  has(key: string): boolean {
    return this.#unused.has(key)
  }

  /** Without `droppable`, the key is the path of a cache entry's content. It is synchronous, so it cannot race with `use`. */
  add(key: string, allocation: Allocation, droppable?: Droppable): void {
    if (!droppable) writeFileSync(markerOf(key), String(allocation.bytes))
    this.#unused.set(key, { ...allocation, ...(droppable ?? this.#entry(key)) })
  }

  /** Makes a cache entry an ordinary one. If it is being dropped, this resolves when it is gone. */
  async use(cached: string): Promise<void> {
    this.#unused.delete(cached)
    rmSync(markerOf(cached), { force: true })
    await this.#dropping.get(cached)
  }

  /**
   * Whether all unused data, with these bytes, takes at most half of the space that would be free without it. `written`
   * of the bytes are on the disk already. The data of the keys in `without` counts as dropped.
   */
  fits({ directory, bytes }: Allocation, written = 0, without: readonly string[] = []): boolean {
    const { device, free, floor } = this.#diskOf(directory)
    let used = bytes
    let left = free + written - bytes
    for (const [key, one] of this.#unused)
      if (!one.isUnused()) this.#unused.delete(key)
      else if (one.directory !== directory && this.#diskOf(one.directory).device !== device) continue
      else if (without.includes(key)) left += one.bytes
      else used += one.bytes
    return left >= Math.max(used, minFloors * floor)
  }

  /** Returns whether new data fits, if necessary after dropping prefetched data that is no longer `wanted`. */
  async admit(allocation: Allocation, wanted: ReadonlySet<string>, written: number): Promise<boolean> {
    const stale = [...this.#unused.keys()].filter((key) => !wanted.has(key))
    if (!this.fits(allocation, written, stale)) return false
    for (const key of stale) if (!this.fits(allocation, written)) await this.#drop(key)
    return this.fits(allocation, written)
  }

  /** Drops data while it exceeds its share: first that which is no longer `wanted`, and then the newest. */
  async shrink(wanted: ReadonlySet<string>): Promise<void> {
    const order = [...this.#unused]
      .reverse()
      .sort(([a], [b]) => Number(wanted.has(a)) - Number(wanted.has(b)))
    const roomy = new Set<string>()
    for (const [key, { directory }] of order)
      if (roomy.has(directory) || this.fits({ directory, bytes: 0 })) roomy.add(directory)
      else await this.#drop(key)
    await Promise.all(this.#dropping.values())
  }

  async dropAll(): Promise<void> {
    for (const key of this.#unused.keys()) await this.#drop(key)
    await Promise.all(this.#dropping.values())
  }

  /** After a failure, the cache or the image policy removes the data later. */
  async #drop(key: string): Promise<void> {
    const one = this.#unused.get(key)
    this.#unused.delete(key)
    if (!one?.isUnused()) return
    const dropping = one.drop().catch(() => undefined)
    this.#dropping.set(key, dropping)
    await dropping
    this.#dropping.delete(key)
  }

  #entry(cached: string): Droppable {
    return {
      isUnused: () => existsSync(markerOf(cached)),
      drop: () => discard(path.dirname(cached)).then(() => this.#files?.release()),
    }
  }
}
