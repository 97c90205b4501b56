import { existsSync } from 'node:fs'
import { mkdir, open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { failedWith } from '../../../contract/index.ts'
import type { Peers } from '../../cluster-interface/cluster.ts'
import { BlockSums } from '../../store/blobs/block-sums.ts'
import { Download, type Rest } from '../../store/blobs/download.ts'
import type { Transfers } from '../../store/blobs/transfer/transfers.ts'
import { chunksOf } from '../../store/peer-io.ts'
import type { RunDatabase } from '../database.ts'

const path = '/tracking-copy'
/** The sender can restart within `patienceMs`. */
const timing = { retryMs: 500, patienceMs: 60_000, lingerMs: 0 }

/** Replaces the run database with another node's copy. The partial file is named after that node, and outlasts a crash. */
export class CopyReceiver {
  /** The copy in progress. `total` is unknown while the other node prepares it. */
  progress: { readonly node: string; bytes: number; total?: number } | undefined
  readonly #peers: Peers
  readonly #db: RunDatabase
  readonly #directory: string
  readonly #transfers: () => Transfers
  readonly #signal: AbortSignal
  /** The size of the last copy, if this disk had no space for it. */
  #refusedBytes: number | undefined

  constructor(peers: Peers, db: RunDatabase, transfers: () => Transfers, signal: AbortSignal) {
    this.#peers = peers
    this.#db = db
    this.#directory = join(db.directory, 'incoming')
    this.#transfers = transfers
    this.#signal = signal
  }

  hasPartOf(node: string): boolean {
    return existsSync(join(this.#directory, node))
  }

  /** Installs a copy that is newer than the log index `after`. Throws if the node cannot send one, or it does not fit. */
  async receive(node: string, after: number): Promise<void> {
    // Otherwise every other node would prepare a copy, and retain it for as long as this disk is full.
    if (this.#refusedBytes) this.#db.checkSpace(this.#refusedBytes)
    this.#refusedBytes = undefined
    const progress: this['progress'] = (this.progress = { node, bytes: 0 })
    try {
      const sums = await this.#offerOf(node, after)
      progress.total = sums.bytes
      await this.#download(node, sums, (bytes) => (progress.bytes += bytes))
      await this.delete()
    } catch (error) {
      if (failedWith(error, 'disk_low')) this.#refusedBytes = progress.total
      throw error
    } finally {
      this.progress = undefined
    }
  }

  delete(): Promise<void> {
    return rm(this.#directory, { recursive: true, force: true })
  }

  /** Waits until a node has prepared its copy. */
  async #offerOf(node: string, after: number): Promise<BlockSums> {
    const signal = this.#signal
    const request = {
      method: 'POST',
      path,
      headers: { 'x-after': String(after) },
      timeoutMs: 30_000,
      signal,
    } as const
    for (;;) {
      const { status, headers, body } = await this.#peers.request(node, request)
      const encoded = await buffer(chunksOf(body, 30_000, signal))
      if (status === 200) return new BlockSums(String(headers['x-sha256']), encoded)
    }
  }

  async #download(node: string, sums: BlockSums, onProgress: (bytes: number) => void): Promise<void> {
    if (!this.hasPartOf(node)) await this.delete()
    await mkdir(this.#directory, { recursive: true, mode: 0o700 })
    const file = join(this.#directory, node)
    const { sha256, bytes } = sums
    const transfers = this.#transfers()
    const source = async ({ at, priority, signal }: Rest) => {
      const headers = { 'x-sha256': sha256, 'x-start': String(at), 'x-priority': priority }
      return { ...(await transfers.request(node, { method: 'GET', path, headers, signal })), node }
    }
    const download = new Download({
      file,
      sha256,
      bytes,
      diskBytes: bytes,
      sums,
      source,
      timing,
      transfers,
      local: { adopt: () => this.#db.adopt(file), openFile: () => open(file) },
      space: { check: (_share, needed) => this.#db.checkSpace(needed) },
      makeRoom: () => Promise.resolve(),
      after: undefined,
    })
    try {
      await download.complete({ priority: 'sync', signal: this.#signal, onProgress })
    } finally {
      download.stop('The agent is stopping.')
      await download.ended
    }
  }
}
