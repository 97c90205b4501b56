import { rmSync, statSync, truncateSync, utimesSync, writeFileSync } from 'node:fs'
import { opendir } from 'node:fs/promises'
import path from 'node:path'

export interface Use {
  /** The wall-clock time of the last write or use, in ms. */
  readonly touched: number
  /** Set while a cache or an attempt's directory has a hard link to the file. Deleting it would free nothing. */
  readonly isLinked?: true
  /** Set if the file was fetched for a cache, and nothing else has used it since. */
  readonly isOnlyCached?: true
}

/**
 * Records when blobs were last used. That is a blob's mtime until it is first linked. Links show the mtime to tasks, so
 * a marker file then takes over. The marker of a blob that is only cached is not empty.
 */
export class LastUse {
  readonly directory: string

  constructor(directory: string) {
    this.directory = directory
  }

  /** Returns undefined if the blob does not exist. */
  of(blob: string): (Use & { readonly bytes: number }) | undefined {
    const stats = statSync(blob, { throwIfNoEntry: false })
    if (!stats?.isFile()) return undefined
    const marker = this.#marker(blob)
    return {
      bytes: stats.size,
      // Times lose their last digits when they are copied.
      touched: Math.round((marker ?? stats).mtimeMs),
      ...(marker && stats.nlink > 1 && { isLinked: true }),
      ...(marker && marker.size > 0 && { isOnlyCached: true }),
    }
  }

  /** Returns the recorded time. It needs no disk space. */
  touch(blob: string): number {
    const marker = this.#marker(blob)
    const now = new Date()
    if (marker?.size) writeFileSync(this.#path(blob), '')
    utimesSync(marker ? this.#path(blob) : blob, now, now)
    return now.getTime()
  }

  /** Records a use in the marker, which frees the blob's own mtime. */
  mark(blob: string, { touched, isOnlyCached }: Use): void {
    writeFileSync(this.#path(blob), '', { mode: 0o600 })
    // A sparse file has no block, so changing or deleting it does not wait for the disk.
    if (isOnlyCached) truncateSync(this.#path(blob), 1)
    utimesSync(this.#path(blob), new Date(touched), new Date(touched))
  }

  /** Yields the digests of the blobs that have a marker. */
  async *marked(): AsyncGenerator<string> {
    for await (const { name } of await opendir(this.directory, { bufferSize: 256 }))
      if (name.endsWith('.used')) yield path.basename(name, '.used')
  }

  forget(blob: string): void {
    rmSync(this.#path(blob), { force: true })
  }

  #marker(blob: string) {
    return statSync(this.#path(blob), { throwIfNoEntry: false })
  }

  #path(blob: string): string {
    return path.join(this.directory, `${path.basename(blob)}.used`)
  }
}
