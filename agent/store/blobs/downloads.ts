import { readdir, rm, stat } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { whenAbsent } from '../disk.ts'
import { lingerMs } from '../leases/local-leases.ts'
import { remeasureMs } from '../space.ts'
import type { BlobFiles } from '../store.ts'
import { Download, type Wanted } from './download.ts'
import type { LocalBlobs } from './local-blobs.ts'
import type { Transfers } from './transfer/transfers.ts'

/** How long the partial file of an interrupted download stays, in ms. */
const abandonedMs = 3600_000
const stopping = 'This agent is stopping.'

/** This node's downloads in progress, and the partial files from which interrupted ones continue. */
export class Downloads {
  readonly #local: LocalBlobs
  readonly #transfers: Transfers
  readonly #files: Pick<BlobFiles, 'cache'>
  readonly #running = new Map<string, Download>()
  readonly #deleting = new Map<string, Promise<unknown>>()
  /** When each partial file was first seen idle, in monotonic ms. */
  #idleSince = new Map<string, number>()
  readonly #cancelled = new Set<string>()
  #isClosed = false

  constructor(local: LocalBlobs, transfers: Transfers, files: Pick<BlobFiles, 'cache'>) {
    this.#local = local
    this.#transfers = transfers
    this.#files = files
  }

  find(sha256: string): Download | undefined {
    const download = this.#running.get(sha256)
    return download?.isStopped ? undefined : download
  }

  /** Starts a download, or returns the one in progress. */
  start(wanted: Wanted): Download {
    const { sha256 } = wanted
    const local = this.#local
    const transfers = this.#transfers
    const known = this.#running.get(sha256)
    if (known && !known.isStopped) return known
    const file = path.join(local.incoming, sha256)
    const after = known?.ended ?? this.#deleting.get(sha256)
    const makeRoom = (bytes: number) => this.#makeRoom(bytes)
    const download = new Download({ ...wanted, file, after, local, transfers, makeRoom, space: local.space })
    this.#running.set(sha256, download)
    this.#idleSince.delete(sha256)
    this.#cancelled.delete(sha256)
    void download.ended.then(() => {
      if (this.#running.get(sha256) !== download) return
      this.#running.delete(sha256)
      if (download.isCancelled) this.#cancelled.add(sha256)
    })
    if (this.#isClosed) download.stop(stopping)
    return download
  }

  /** Cancels a download and deletes its partial file, unless it has readers. */
  async abandon(sha256: string): Promise<void> {
    const download = this.#running.get(sha256)
    if (download?.hasReaders) return
    download?.stop('The download is no longer needed.')
    await download?.ended
    await this.#delete(sha256)
  }

  /** Deletes the partial files that nothing waits for: soon after a cancellation, else after an hour, or if space is low. */
  async sweep(): Promise<void> {
    const now = performance.now()
    const files = (await this.#idleFiles()).map(({ name }) => [name, path.basename(name, '.sums')] as const)
    this.#idleSince = new Map(files.map(([, sha256]) => [sha256, this.#idleSince.get(sha256) ?? now]))
    for (const [name, sha256] of files) {
      const isUnwanted = this.#cancelled.has(sha256) && !this.#local.isLeased(sha256)
      const idleMs = now - (this.#idleSince.get(sha256) ?? now)
      if (this.#local.space.low() || idleMs >= (isUnwanted ? lingerMs : abandonedMs)) await this.#delete(name)
    }
  }

  /** The partial file of a cancelled sync must not keep out the checkpoint that replaces it. */
  async #makeRoom(bytes: number): Promise<void> {
    if (this.#fits(bytes)) return
    const names: string[] = []
    let rest = bytes
    for (const { name, diskBytes } of await this.#idleFiles()) {
      names.push(name)
      if (!this.#fits((rest -= diskBytes))) continue
      await Promise.all(names.map((one) => this.#delete(one)))
      return delay(remeasureMs)
    }
    // A file can be larger than the space that the cache leaves free.
    await this.#files.cache?.evict(bytes).then(() => delay(remeasureMs))
  }

  #fits(bytes: number): boolean {
    try {
      this.#local.space.check(1, bytes)
      return true
    } catch {
      return false
    }
  }

  /** Returns the files of interrupted downloads, oldest first. */
  async #idleFiles() {
    const files: { name: string; mtimeMs: number; diskBytes: number }[] = []
    for (const name of await readdir(this.#local.incoming)) {
      const found = await stat(path.join(this.#local.incoming, name)).catch(whenAbsent)
      if (found && !this.#running.has(path.basename(name, '.sums')))
        files.push({ name, mtimeMs: found.mtimeMs, diskBytes: found.blocks * 512 })
    }
    return files.sort((a, b) => a.mtimeMs - b.mtimeMs)
  }

  async #delete(name: string): Promise<void> {
    const file = path.join(this.#local.incoming, name)
    const sha256 = path.basename(name, '.sums')
    if (this.#running.has(sha256)) return
    this.#cancelled.delete(sha256)
    const deleting =
      this.#deleting.get(sha256) ?? rm(file, { force: true }).finally(() => this.#deleting.delete(sha256))
    this.#deleting.set(sha256, deleting)
    await deleting
  }

  /** Cancels all downloads. They resume at the next start. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const download of this.#running.values()) download.stop(stopping)
    await Promise.all([...this.#running.values()].map(({ ended }) => ended))
  }
}
