import type { Event, ExperimentSummary, WatchEvent } from '../../contract/api/objects.ts'
import type { Node } from '../../contract/cluster/nodes.ts'

/** The console's copy of the cluster state. Every change replaces the whole copy. */
export interface Snapshot {
  readonly nodes: ReadonlyMap<string, Node>
  readonly experiments: ReadonlyMap<string, ExperimentSummary>
  /** Newest first, as far as they came by since the page was opened. */
  readonly events: readonly Event[]
}

export const emptySnapshot: Snapshot = {
  nodes: new Map(),
  experiments: new Map(),
  events: [],
}

const maxEvents = 500

/** Replaces the nodes and experiments with freshly listed ones. Events are preserved. */
export function listed(
  before: Snapshot,
  nodes: readonly Node[],
  experiments: readonly ExperimentSummary[],
): Snapshot {
  return {
    ...before,
    nodes: new Map(nodes.map((node) => [node.id, withLive(node, before.nodes.get(node.id))])),
    experiments: new Map(experiments.map((experiment) => [experiment.id, experiment])),
  }
}

/** Applies watch events to a snapshot. Changes older than the stored version are skipped. */
export function applied(before: Snapshot, changes: readonly WatchEvent[]): Snapshot {
  const nodes = new Map(before.nodes)
  const experiments = new Map(before.experiments)
  let events = before.events
  for (const change of changes)
    switch (change.kind) {
      case 'experiment':
        put(experiments, change.type, change.object)
        break
      case 'node':
        put(nodes, change.type, withLive(change.object, nodes.get(change.object.id)))
        break
      case 'event':
        if (!events.some((event) => event.id === change.object.id))
          events = [change.object, ...events].slice(0, maxEvents)
        break
      case 'usage':
        for (const { node: id, usage, ...live } of change.object) {
          const node = nodes.get(id)
          if (node) nodes.set(id, { ...node, ...live, usage: usage ?? node.usage })
        }
        break
      case 'bookmark':
        break
    }
  return { nodes, experiments, events }
}

function put<T extends { id: string; resource_version: number }>(
  objects: Map<string, T>,
  type: 'ADDED' | 'MODIFIED' | 'DELETED',
  object: T,
): void {
  const known = objects.get(object.id)
  if (known && known.resource_version > object.resource_version) return
  if (type === 'DELETED') objects.delete(object.id)
  else objects.set(object.id, object)
}

/** Preserves a node's live data, which is not in the log and so is missing from updates of the stored node. */
function withLive(node: Node, known: Node | undefined): Node {
  if (!known) return node
  return {
    ...node,
    usage: node.usage ?? known.usage,
    liveness: node.liveness === 'unknown' ? known.liveness : node.liveness,
    silent_ms: node.silent_ms ?? known.silent_ms,
  }
}
