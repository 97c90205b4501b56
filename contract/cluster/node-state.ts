// This is apart from nodes.ts, whose schemas would add 25 kB to the console's first page.
import type { Liveness, Node } from './nodes.ts'

/** Returns the state to show for a node. A node that responds but cannot start containers is not ready. */
export const nodeState = (node: Pick<Node, 'liveness' | 'unhealthy_since'>): Liveness | 'unhealthy' =>
  node.liveness === 'ready' && node.unhealthy_since ? 'unhealthy' : node.liveness
