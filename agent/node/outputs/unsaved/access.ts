import type { Readable } from 'node:stream'
import { json } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { limits, ProblemError } from '../../../../contract/index.ts'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import { withFiles } from '../../../state/tasks/attempts.ts'
import type { Range } from '../../../store/blobs/local-blobs.ts'
import { streamOf } from '../../../store/peer-io.ts'
import type { Blobs } from '../../../store/store.ts'
import { attemptKey } from '../../attempt/key.ts'
import type { UnsavedDirectories } from '../../attempt/unsaved-directories.ts'
import { type UnsavedEntry, UnsavedReader } from './reader.ts'

/** The unsaved files of one attempt, and the node that has them. */
export interface UnsavedTarget {
  readonly node: string
  readonly task: string
  readonly attempt: number
}

interface Listing extends UnsavedTarget {
  readonly path: string
  readonly childrenOnly: boolean
  /** The number of entries on the earlier pages. */
  readonly offset: number
  readonly count: number
}

interface Content extends UnsavedTarget {
  readonly path: string
  readonly asTar?: boolean
  readonly range?: Range | undefined
}

interface Page {
  readonly entries: UnsavedEntry[]
  readonly isLast: boolean
}

/** A request waits this long for files that are still being set aside. Clients give up on a slower response. */
const setAsideMs = 3000
const timeoutMs = 120_000
/** A listing stays open for its next page, because a directory can have millions of entries. */
const openListings = { max: 16, ms: 60_000 }

/** Reads unsaved files on any node, and serves those of this node to the other agents. The caller checks permissions. */
export class UnsavedAccess {
  readonly #cluster: Pick<Cluster, 'self' | 'peers' | 'state'>
  readonly #directories: UnsavedDirectories
  readonly #blobs: Pick<Blobs, 'open'>
  readonly #listings = new Set<{ next: string; entries: AsyncGenerator<UnsavedEntry> }>()

  constructor(
    cluster: Pick<Cluster, 'self' | 'peers' | 'state'>,
    directories: UnsavedDirectories,
    blobs: Pick<Blobs, 'open'>,
  ) {
    this.#cluster = cluster
    this.#directories = directories
    this.#blobs = blobs
    cluster.peers.serve('/unsaved/', async (_from, request, response) => {
      const query = await json(request)
      if (request.url === '/unsaved/list') response.end(JSON.stringify(await this.#list(query as Listing)))
      else await pipeline(await this.#open(query as Content), response).catch(() => response.destroy())
    })
  }

  /** Throws ProblemError `node_unreachable` or `busy`, as does `open`. */
  async list(query: Listing): Promise<Page> {
    return query.node === this.#cluster.self.node
      ? this.#list(query)
      : ((await json(await this.#ask('list', query))) as Page)
  }

  open(query: Content): Promise<Readable> {
    return query.node === this.#cluster.self.node ? this.#open(query) : this.#ask('content', query)
  }

  async #ask(what: string, query: UnsavedTarget): Promise<Readable> {
    const request = {
      method: 'POST',
      path: `/unsaved/${what}`,
      body: JSON.stringify(query),
      timeoutMs,
    } as const
    return (await this.#cluster.peers.request(query.node, request)).body
  }

  async #open(query: Content): Promise<Readable> {
    const reader = await this.#readerOf(query)
    return streamOf(() => (query.asTar ? reader.archive(query.path) : reader.read(query.path, query.range)))
  }

  async #list(query: Listing): Promise<Page> {
    const { task, attempt, path, childrenOnly, offset, count } = query
    const positionAt = (at: number) => JSON.stringify([task, attempt, path, childrenOnly, at])
    const known = this.#listings.values().find(({ next }) => next === positionAt(offset))
    if (known) this.#listings.delete(known)
    const all = known?.entries ?? (await this.#readerOf(query)).list(path, childrenOnly)
    const entries: UnsavedEntry[] = []
    for (let at = known ? offset : 0, size = 0; entries.length < count && size < limits.pageBytes; at++) {
      const next = await all.next()
      if (next.done) return { entries, isLast: true }
      if (at < offset) continue
      entries.push(next.value)
      size += next.value.path.length + (next.value.target?.length ?? 0)
    }
    const listing = { next: positionAt(offset + entries.length), entries: all }
    const close = (one: typeof listing) =>
      this.#listings.delete(one) && void Promise.allSettled([one.entries.return(undefined)])
    for (const old of [...this.#listings.add(listing)].slice(0, -openListings.max)) close(old)
    setTimeout(close, openListings.ms, listing).unref()
    return { entries, isLast: false }
  }

  async #readerOf({ task, attempt }: UnsavedTarget): Promise<UnsavedReader> {
    const key = attemptKey(task, attempt)
    for (
      const deadline = performance.now() + setAsideMs;
      !this.#directories.records.has(key);
      await delay(100)
    )
      if (performance.now() > deadline)
        throw new ProblemError('busy', `The node is still sorting the unsaved files of ${task}.`, {
          hint: 'Try again in a minute.',
        })
    const row = this.#cluster.state().tasks.get(task)
    return UnsavedReader.open(
      await this.#directories.rootsOf(key),
      this.#blobs,
      row && withFiles(row).artifacts,
    )
  }
}
