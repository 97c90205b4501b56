import type { Logger } from 'pino'
import { message, render } from '../../contract/messages/cluster.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { upgradeOf, waitingOf } from '../state/nodes/upgrade.ts'
import type { NodeRow, State, UpgradeRow } from '../state/state.ts'
import type { Command } from '../state/commands.ts'
import type { Controller } from '../controllers/controller.ts'

type View = Pick<Cluster, 'state' | 'status' | 'self'> & {
  readonly peers: Pick<Cluster['peers'], 'liveness'>
}

type Step = { readonly turn: string } | { readonly finish: true } | { readonly wait: Message }

/**
 * Returns the next upgrade step, or undefined if there is none. It depends only on the state, so every leader agrees.
 */
export function nextStep(cluster: View): Step | undefined {
  const state = cluster.state()
  const row = upgradeOf(state)
  if (row?.state !== 'running') return undefined
  const nameOf = (id: string) => state.nodes.get(id)?.name ?? id
  if (row.turn !== null) return { wait: message('upgrade.switching', { name: nameOf(row.turn) }) }
  const waiting = waitingOf(state, row)
  if (!waiting.length) return { finish: true }
  const unreachable = unreachableVoters(cluster, state)
  // Restarting another node could cost the cluster its quorum.
  if (unreachable.length)
    return { wait: message('upgrade.voters_down', { nodes: unreachable.map(({ name }) => name) }) }
  const able = waiting.filter((node) => isReady(cluster, node))
  const next = inOrder(cluster, able)[0]
  return next
    ? { turn: next.id }
    : { wait: message('upgrade.nodes_down', { nodes: waiting.map(({ name }) => name) }) }
}

const unreachableVoters = (cluster: View, state: State): NodeRow[] =>
  [...state.nodes.values()].filter(
    (node) => cluster.status().voters.includes(node.member) && !isReady(cluster, node),
  )

/** Whether the node is reachable and has reported its version. */
function isReady(cluster: View, { id, inventory }: NodeRow): boolean {
  return inventory !== null && cluster.peers.liveness().get(id)?.liveness === 'ready'
}

/** Orders learners first and the leader last, so that leadership moves at most once. */
function inOrder(cluster: View, nodes: readonly NodeRow[]): NodeRow[] {
  const { leader, voters } = cluster.status()
  const rank = ({ id, member }: NodeRow) => (id === leader ? 2 : voters.includes(member) ? 1 : 0)
  return nodes.toSorted((a, b) => rank(a) - rank(b))
}

/** Liveness is not replicated, so a waiting upgrade is polled. */
const pollMs = 1000

/** Upgrades the nodes one at a time. There is only one upgrade, so there is only one ID. */
export function upgradeController(cluster: View, log: Pick<Logger, 'info'>): Controller {
  let lastWait = ''
  const all = (state: State) => (upgradeOf(state)?.state === 'running' ? ['upgrade'] : [])
  return {
    name: 'upgrade',
    all,
    affected: ({ changed }, state) => (changed.has('upgrade') ? all(state) : []),
    reconcile(state, _id, now) {
      const row = upgradeOf(state)
      const step = nextStep(cluster)
      if (!row || !step) return {}
      if (row.turn && !state.nodes.has(row.turn)) return { commands: [removedNode(row, row.turn)] }
      if ('finish' in step) return { commands: [{ type: 'upgrade.finish' }] }
      if ('turn' in step) return { commands: [{ type: 'upgrade.turn', node: step.turn }] }
      const wait = render(step.wait)
      if (wait !== lastWait) log.info(`upgrade: ${wait}`)
      lastWait = wait
      return { runAt: now + pollMs }
    },
  }
}

function removedNode({ version }: UpgradeRow, node: string): Command {
  return { type: 'upgrade.failed', node, version, message: message('upgrade.node_removed') }
}
