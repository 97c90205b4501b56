import { readdir, rm, stat } from 'node:fs/promises'
import path from 'node:path'
import { whenAbsent } from '../disk.ts'
import { Download, type Wanted } from './download.ts'
import type { LocalBlobs } from './local-blobs.ts'
import type { Transfers } from './transfer/transfers.ts'

const dayMs = 24 * 3600_000
const stopping = 'This agent is stopping.'

/** This node's downloads in progress, and the partial files from which interrupted ones continue. */
export class Downloads {
  readonly #local: LocalBlobs
  readonly #transfers: Transfers
  readonly #running = new Map<string, Download>()
  readonly #deleting = new Map<string, Promise<unknown>>()
  #isClosed = false

  constructor(local: LocalBlobs, transfers: Transfers) {
    this.#local = local
    this.#transfers = transfers
  }

  find(sha256: string): Download | undefined {
    const download = this.#running.get(sha256)
    return download?.isStopped ? undefined : download
  }

  /** Starts a download, or returns the one in progress. */
  start(wanted: Wanted): Download {
    const [{ sha256 }, local, transfers] = [wanted, this.#local, this.#transfers]
    const known = this.#running.get(sha256)
    if (known && !known.isStopped) return known
    const [file, after] = [path.join(local.incoming, sha256), known?.ended ?? this.#deleting.get(sha256)]
    const download = new Download({ ...wanted, file, after, local, transfers, space: local.space })
    this.#running.set(sha256, download)
    void download.ended.then(() => this.#running.get(sha256) === download && this.#running.delete(sha256))
    if (this.#isClosed) download.stop(stopping)
    return download
  }

  /** Cancels a download and deletes its partial file, unless it has readers. */
  async abandon(sha256: string): Promise<void> {
    const download = this.#running.get(sha256)
    if (download?.hasReaders) return
    download?.stop('The download is no longer needed.')
    await download?.ended
    if (this.#running.has(sha256) || this.#deleting.has(sha256)) return
    const file = path.join(this.#local.incoming, sha256)
    const deleting = rm(file, { force: true }).finally(() => this.#deleting.delete(sha256))
    this.#deleting.set(sha256, deleting)
    await deleting
  }

  /** Deletes partial files that were abandoned a day ago, or at once if disk space is low. */
  async sweep(now = Date.now()): Promise<void> {
    const { incoming, space } = this.#local
    for (const name of await readdir(incoming)) {
      const [file, sha256] = [path.join(incoming, name), path.basename(name, '.sums')]
      const found = await stat(file).catch(whenAbsent)
      if (!found || this.#running.has(sha256) || !(space.low() || now - found.mtimeMs > dayMs)) continue
      const deleting = rm(file, { force: true }).finally(() => this.#deleting.delete(sha256))
      this.#deleting.set(sha256, deleting)
      await deleting
    }
  }

  /** Cancels all downloads. They resume at the next start. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const download of this.#running.values()) download.stop(stopping)
    await Promise.all([...this.#running.values()].map(({ ended }) => ended))
  }
}
