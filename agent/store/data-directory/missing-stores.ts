// A node without its store directory stays out of the cluster, and only tells the other nodes why.
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Peers } from '../../cluster-interface/cluster.ts'
import { discard } from '../peer-io.ts'

const route = '/missing-store'
const validMs = 30_000
const notices = new WeakMap<Peers, Map<string, { path: string; at: number }>>()

/** Tells a node that this one lacks the directory `path`, or with "" that it has it again. Never rejects. */
export const reportMissingStore = (peers: Peers, node: string, path: string): Promise<void> =>
  peers
    .request(node, { method: 'POST', path: `${route}?${new URLSearchParams({ path }).toString()}` })
    .then(discard, () => undefined)

/** Collects the other nodes' reports for `missingStoreOf`. */
export function serveMissingStores(peers: Peers): void {
  notices.set(peers, new Map())
  peers.serve(route, async (from, request, response) => {
    const path = new URLSearchParams(request.url?.split('?')[1]).get('path') ?? ''
    notices.get(peers)?.set(from, { path, at: performance.now() })
    response.writeHead(204).end()
  })
}

/** Returns a warning if the node is waiting for its store directory. */
export function missingStoreOf(
  peers: Peers,
  { id, name }: { id: string; name: string },
): Message | undefined {
  const { path, at = 0 } = notices.get(peers)?.get(id) ?? {}
  return path && performance.now() - at < validMs
    ? message('warning.store_missing', { name, path })
    : undefined
}
