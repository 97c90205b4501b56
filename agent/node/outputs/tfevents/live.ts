import { json } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import type { TaskRow } from '../../../state/state.ts'
import { readBlocks } from '../../../store/disk.ts'
import { chunksOf } from '../../../store/peer-io.ts'
import type { GrowingFiles } from '../../attempt/context.ts'

const prefix = '/event-files/'
const timeoutMs = 5000

/** Reads the event files of running tasks on any node. A sync of the outputs leaves out files that keep growing. */
export class LiveEventFiles {
  /** The files of the tasks on this node, by task ID. */
  readonly local = new Map<string, GrowingFiles>()
  readonly #cluster: Pick<Cluster, 'self' | 'peers'>

  constructor(cluster: Pick<Cluster, 'self' | 'peers'>) {
    this.#cluster = cluster
    cluster.peers.serve(prefix, (_from, request, response) =>
      pipeline(this.#answer(new URLSearchParams(request.url?.split('?')[1])), response),
    )
  }

  /** Returns the path and size in bytes of each file. Throws if the task's node does not respond. */
  async list(task: TaskRow): Promise<[string, number][]> {
    return (await json(this.#request(task, {}))) as [string, number][]
  }

  /** Yields a file from `offset` to its current end, or nothing if it is not an event file of the task. */
  read(task: TaskRow, path: string, offset: number): AsyncGenerator<Buffer> {
    return this.#request(task, { path, offset: String(offset) })
  }

  async *#request({ id, node }: TaskRow, fields: Record<string, string>): AsyncGenerator<Buffer, void> {
    const { self, peers } = this.#cluster
    const query = new URLSearchParams({ task: id, ...fields })
    if (node === null || node === self.node) return yield* this.#answer(query)
    const { body } = await peers.request(node, {
      method: 'GET',
      path: `${prefix}?${query.toString()}`,
      timeoutMs,
    })
    yield* chunksOf(body, timeoutMs)
  }

  async *#answer(query: URLSearchParams): AsyncGenerator<Buffer, void> {
    const files = this.local.get(query.get('task') ?? '')
    const path = query.get('path')
    if (path === null) yield Buffer.from(JSON.stringify([...(files?.sizes ?? [])]))
    const opened = path && (await files?.open(path))
    if (!opened) return
    try {
      yield* readBlocks(opened.file, Number(query.get('offset')), opened.stats.size)
    } finally {
      await opened.file.close()
    }
  }
}
