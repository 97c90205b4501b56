import { hash, randomUUID } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import { setImmediate } from 'node:timers/promises'
import pMap from 'p-map'
import { largestPackedFile, type Part } from '../../../contract/trees/entry.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { Blobs } from '../store.ts'
import { blobsOfTree, type TreeRef } from '../trees/manifest.ts'
import type { Holding } from './holdings.ts'

/** The key and the size of each blob, alternately. That takes 16 bytes of memory for each. */
export type BlobList = readonly number[]

/** Further trees of a user count in full. */
const maxBlobsPerUser = 500_000
const retryMs = 60_000
const salt = randomUUID()

/** Shortens a digest to 52 bits. The salt keeps users from finding collisions. */
export const keyOf = (sha256: string): number => parseInt(hash('sha256', salt + sha256).slice(0, 13), 16)

/** Caches the blobs of trees, so that each manifest is read once. */
export class BlobLists {
  readonly #cluster: Pick<Cluster, 'state'>
  readonly #blobs: Pick<Blobs, 'open' | 'size'>
  /** Null marks a manifest that could not be read. */
  #lists = new Map<string, BlobList | null>()
  readonly #reading = new Map<string, Promise<void>>()
  #prunedAt = performance.now()

  constructor(cluster: Pick<Cluster, 'state'>, blobs: Pick<Blobs, 'open' | 'size'>) {
    this.#cluster = cluster
    this.#blobs = blobs
  }

  /** Returns an empty list for a tree that has not been read. */
  of({ form, sha256, bytes, blobs }: Holding): BlobList {
    if (blobs) return blobs.flatMap(([blob, size]) => [keyOf(blob), size])
    return form === 'blob' ? [keyOf(sha256), bytes] : (this.#lists.get(sha256) ?? [])
  }

  /** Reads the manifests that are new, and returns whether all are known. Never rejects. */
  async load(holdings: readonly Holding[]): Promise<boolean> {
    const trees = holdings.filter(({ form, blobs }) => form === 'tree' && !blobs)
    const counts = new Map<string, number>()
    const count = (tree: Holding) =>
      counts.set(tree.user, (counts.get(tree.user) ?? 0) + this.of(tree).length / 2)
    trees.forEach(count)
    const read = async (tree: Holding) => {
      const { sha256, user } = tree
      if (this.#lists.has(sha256) || (counts.get(user) ?? 0) > maxBlobsPerUser) return
      if (!this.#reading.has(sha256)) this.#reading.set(sha256, this.#remember(tree))
      await this.#reading.get(sha256)
      count(tree)
    }
    const unread = trees.filter(({ sha256 }) => !this.#lists.has(sha256)).sort((a, b) => b.bytes - a.bytes)
    await pMap(unread, read, { concurrency: 4 })
    return trees.every(({ sha256 }) => this.#lists.get(sha256))
  }

  /** Once a minute, forgets the failures, and the trees that are not among `all`. */
  prune(all: readonly Holding[]): void {
    if (performance.now() - this.#prunedAt < retryMs) return
    this.#prunedAt = performance.now()
    const known = this.#lists
    this.#lists = new Map()
    for (const { sha256 } of all) {
      const list = known.get(sha256)
      if (list) this.#lists.set(sha256, list)
    }
  }

  async #remember(tree: Holding): Promise<void> {
    await setImmediate()
    const list = await this.#read(tree).catch(() => null)
    this.#lists.set(tree.sha256, list)
    this.#reading.delete(tree.sha256)
  }

  async #read(tree: TreeRef): Promise<BlobList | null> {
    const { nodes } = this.#cluster.state()
    if (tree.holders.every((node) => nodes.get(node)?.unreachable_since)) return null
    const list = [keyOf(tree.sha256), await this.#sizeOf([tree.sha256, 0, 0], tree)]
    for await (const part of blobsOfTree(this.#blobs, tree))
      list.push(keyOf(part[0]), await this.#sizeOf(part, tree))
    // The copy has no spare capacity.
    return list.slice()
  }

  /** A manifest does not have the size of a pack. */
  async #sizeOf([blob, offset, length]: Part, { holders }: TreeRef): Promise<number> {
    const known = this.#cluster.state().blobs.get(blob)
    const size = known && !known.tree ? known.bytes : await this.#blobs.size(blob)
    if (size !== undefined || (offset === 0 && length > largestPackedFile)) return size ?? length
    const { bytes, body } = await this.#blobs.open(blob, holders, { start: 0, end: 0 })
    await buffer(body)
    return bytes
  }
}

/** Adds up data so that each blob counts once. */
export class DistinctBytes {
  readonly #seen = new Set<number>()

  /** Returns `bytes`, less the size of the blobs that were added before. */
  add(list: BlobList, bytes: number): number {
    let rest = bytes
    for (let at = 0; at < list.length; at += 2) {
      const key = list[at] ?? 0
      if (this.#seen.has(key)) rest -= list[at + 1] ?? 0
      else this.#seen.add(key)
    }
    return Math.max(0, rest)
  }

  /** Like `add`, for the quota. A volume pays for less than its packs, which must not make its other files free. */
  charge(list: BlobList, { bytes, charged }: Holding): number {
    return Math.min(charged, this.add(list, Math.max(bytes, charged)))
  }

  hasAny(list: BlobList): boolean {
    return list.some((key, at) => at % 2 === 0 && this.#seen.has(key))
  }
}

/** Visits all items, and lets Raft run every few ms. */
export async function forEachInSlices<T>(items: Iterable<T>, visit: (item: T) => unknown): Promise<void> {
  let began = performance.now()
  for (const item of items) {
    visit(item)
    if (performance.now() - began < 5) continue
    await setImmediate()
    began = performance.now()
  }
}
