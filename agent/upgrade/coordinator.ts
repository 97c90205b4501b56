import type { Logger } from 'pino'
import { ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { upgradeOf, waitingOf } from '../state/rules/upgrade.ts'
import type { NodeRow, State, UpgradeRow } from '../state/state.ts'
import { every } from '../every.ts'

type View = Pick<Cluster, 'state' | 'status' | 'self'> & {
  readonly peers: Pick<Cluster['peers'], 'liveness'>
}

export interface CoordinatorOptions {
  readonly cluster: Pick<Cluster, 'state' | 'status' | 'self' | 'propose' | 'barrier' | 'onApplied'> & {
    readonly peers: Pick<Cluster['peers'], 'liveness'>
  }
  readonly log: Pick<Logger, 'info' | 'warn'>
  readonly lookEveryMs?: number
}

type Step = { readonly turn: string } | { readonly finish: true } | { readonly wait: string }

/** What is next; undefined when nothing is to be done. The same for every leader: all of it follows from the state. */
export function nextStep(cluster: View): Step | undefined {
  const state = cluster.state()
  const row = upgradeOf(state)
  if (row?.state !== 'running') return undefined
  const nameOf = (id: string) => state.nodes.get(id)?.name ?? id
  if (row.turn !== null) return { wait: `${nameOf(row.turn)} changes its version` }
  const waiting = waitingOf(state, row)
  if (!waiting.length) return { finish: true }
  const silent = silentVoters(cluster, state)
  // With one more away the cluster might lose its majority.
  if (silent.length)
    return { wait: `${silent.map(({ name }) => name).join(', ')} must answer first: it votes` }
  const able = waiting.filter((node) => isReady(cluster, node))
  const next = inOrder(cluster, able)[0]
  return next ? { turn: next.id } : { wait: `${waiting.map(({ name }) => name).join(', ')} does not answer` }
}

const silentVoters = (cluster: View, state: State): NodeRow[] =>
  [...state.nodes.values()].filter(
    (node) => cluster.status().voters.includes(node.member) && !isReady(cluster, node),
  )

/** It answers its leader, and has told what it runs. */
function isReady(cluster: View, { id, inventory }: NodeRow): boolean {
  return inventory !== null && cluster.peers.liveness().get(id)?.liveness === 'ready'
}

/** Those that do not vote first, the leader last: leadership moves once at most. */
function inOrder(cluster: View, nodes: readonly NodeRow[]): NodeRow[] {
  const { leader, voters } = cluster.status()
  const rank = ({ id, member }: NodeRow) => (id === leader ? 2 : voters.includes(member) ? 1 : 0)
  return nodes.toSorted((a, b) => rank(a) - rank(b))
}

/** On the leader: gives one node after the other its turn. */
export class UpgradeCoordinator {
  readonly #options: CoordinatorOptions
  readonly #stopTimer: () => void
  readonly #unsubscribe: () => void
  #busy: Promise<void> | undefined
  #said = ''

  constructor(options: CoordinatorOptions) {
    this.#options = options
    this.#stopTimer = every(options.lookEveryMs ?? 1_000, () => this.look())
    this.#unsubscribe = options.cluster.onApplied(({ changed }) => {
      if (changed.has('upgrade')) this.look()
    })
  }

  async stop(): Promise<void> {
    this.#stopTimer()
    this.#unsubscribe()
    await this.#busy
  }

  look(): void {
    const { cluster } = this.#options
    if (!cluster.status().isLeader || upgradeOf(cluster.state())?.state !== 'running') return
    this.#busy ??= this.#step().finally(() => (this.#busy = undefined))
  }

  async #step(): Promise<void> {
    const { cluster, log } = this.#options
    try {
      await cluster.barrier()
      const row = upgradeOf(cluster.state())
      if (row?.turn && !cluster.state().nodes.has(row.turn)) return await this.#giveUp(row, row.turn)
      const step = nextStep(cluster)
      if (!step) return
      if ('wait' in step) return this.#say(step.wait)
      if ('finish' in step) await cluster.propose({ type: 'upgrade.finish' }, { kind: 'system' })
      else await cluster.propose({ type: 'upgrade.turn', node: step.turn }, { kind: 'system' })
    } catch (err) {
      // Paused or removed meanwhile, or no leader any more: looked at again in a moment.
      if (!(err instanceof ProblemError)) log.warn({ err }, 'the upgrade could not go on just now')
    }
  }

  async #giveUp({ version }: UpgradeRow, node: string): Promise<void> {
    const message = 'it was removed from the cluster'
    await this.#options.cluster.propose(
      { type: 'upgrade.failed', node, version, message },
      { kind: 'system' },
    )
  }

  #say(wait: string): void {
    if (wait !== this.#said) this.#options.log.info(`upgrade: ${wait}`)
    this.#said = wait
  }
}
