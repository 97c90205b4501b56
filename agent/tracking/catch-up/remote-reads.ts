// A node whose run database is behind or damaged asks another. The asking node has checked the user's permissions.
import { buffer } from 'node:stream/consumers'
import { deserialize, serialize } from 'node:v8'
import type { Logger } from 'pino'
import { type ProblemBody, ProblemError } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { stateLevel } from '../../daemon/version.ts'
import { serversOf } from '../../state/tasks/servers.ts'
import { chunksOf } from '../../store/peer-io.ts'
import { errorOf } from '../database.ts'
import type { Read } from '../sqlite/operations.ts'

/** A query on a database that has the batch `index`. Without `read`, it asks for the outcomes of that batch. */
export interface RemoteRead {
  readonly index: number
  readonly read?: Read
}

type Reply = { result: unknown } | { problem: ProblemBody }

/** The arguments and results of queries can differ between releases. */
const path = `/tracking-read/${stateLevel}`
const timeoutMs = 20_000

/** Returns the other servers that are not known to be unreachable. The leader is first, because it is surely alive. */
export function otherServers(cluster: Cluster): string[] {
  const { leader } = cluster.status()
  return [...serversOf(cluster.state()).keys()]
    .filter(
      (node) => node !== cluster.self.node && cluster.peers.liveness().get(node)?.liveness !== 'unreachable',
    )
    .sort((a, b) => Number(b === leader) - Number(a === leader))
}

/** Answers other nodes. If `answer` throws ProblemError `busy`, they ask the next node. */
export function serveReads({ peers }: Cluster, answer: (request: RemoteRead) => Promise<unknown>): void {
  peers.serve(path, async (_from, request, response) => {
    const reply = await answer(deserialize(await buffer(request)) as RemoteRead).then(
      (result): Reply => ({ result }),
      (error: unknown): Reply => {
        if (error instanceof ProblemError && error.code !== 'busy') return { problem: error.toProblem() }
        throw error
      },
    )
    response.end(serialize(reply))
  })
}

/** Returns the first answer of another node, or undefined if none can answer. Throws the query's ProblemError. */
export async function readRemotely(
  cluster: Cluster,
  request: RemoteRead,
  log: Logger,
): Promise<{ result: unknown } | undefined> {
  for (const node of otherServers(cluster)) {
    const reply = await cluster.peers
      .request(node, { method: 'POST', path, body: serialize(request), timeoutMs })
      .then(async ({ body }) => deserialize(await buffer(chunksOf(body, timeoutMs))) as Reply)
      .catch((err: unknown) => log.debug({ err, node }, 'failed to read runs from another node'))
    if (!reply) continue
    if ('problem' in reply) throw errorOf(reply.problem)
    return reply
  }
  return undefined
}
