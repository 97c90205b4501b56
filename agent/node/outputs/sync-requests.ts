import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { TaskRow } from '../../state/state.ts'
import { discard, unlessAborted } from '../../store/peer-io.ts'
import type { SyncRequests } from '../attempt/context.ts'

const prefix = '/output-syncs/'
/** A listing waits this many ms for a sync. A longer one goes on, and a later listing shows it. */
const waitMs = 3000

/**
 * Lets other agents ask for a sync of a task on this node. Returns a function that asks any task's node for one, and
 * resolves when this agent's state has the result or the wait is over. It never rejects.
 */
export function serveSyncRequests(
  cluster: Pick<Cluster, 'self' | 'peers' | 'barrier'>,
  requests: SyncRequests,
) {
  const syncHere = (task: string) =>
    unlessAborted(Promise.resolve(requests.get(task)?.()), AbortSignal.timeout(waitMs))
  cluster.peers.serve(prefix, async (_from, request, response) => {
    await syncHere(request.url?.slice(prefix.length) ?? '')
    response.writeHead(204).end()
  })
  const syncThere = async (task: string, node: string) => {
    if (cluster.peers.liveness().get(node)?.liveness === 'unreachable') return
    discard(
      await cluster.peers.request(node, { method: 'POST', path: prefix + task, timeoutMs: waitMs + 1000 }),
    )
    await unlessAborted(cluster.barrier(), AbortSignal.timeout(1000))
  }
  return async ({ id, node }: TaskRow): Promise<void> => {
    if (node !== null)
      await (node === cluster.self.node ? syncHere(id) : syncThere(id, node)).catch(() => undefined)
  }
}
