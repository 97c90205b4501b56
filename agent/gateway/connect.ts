import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { TLSSocket } from 'node:tls'
import pLimit, { type LimitFunction } from 'p-limit'
import { Problem, ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { every } from '../time/every.ts'
import { notRunning, type TaskPorts } from '../node/attempt/task-ports.ts'
import type { AddressBook } from '../peers/address-book.ts'
import { alpn, dial, type Self } from '../peers/tls.ts'
import { splice, Tunnel } from '../peers/tunnel.ts'
import { nodeIdOf } from '../state/rules/nodes.ts'
import { pace } from './pacing.ts'
import { ownTurn } from './turns.ts'

/** A port of one attempt. The attempt is part of the address, because an ended task's IP address is reused. */
export interface TaskPort {
  readonly task: string
  readonly attempt: number
  readonly port: number
}

/**
 * Opens a byte stream to a task's port, on whichever node the task runs. It needs no leader, and checks no permissions.
 * Rejects with a ProblemError if the attempt is not running, is being stopped or refuses the connection, or if its node
 * is unreachable. Nothing has reached the task then.
 */
export type Connect = (target: TaskPort, signal?: AbortSignal) => Promise<Duplex>

export interface ConnectorOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state' | 'peers'>
  readonly self: Self
  readonly addresses: Pick<AddressBook, 'of'>
  readonly ports: Pick<TaskPorts, 'connect' | 'has'>
  /** The interval at which nodes with open tunnels are pinged, in ms. */
  readonly pingMs?: number
  /** Tunnels to and from all nodes together. */
  readonly maxTunnels?: number
}

const connectMs = 2000
/** How long after its start an agent may still be adopting its tasks. */
const adoptionMs = 30_000
const pingPath = '/tunnels/ping'
const maxMissedPings = 4
/** Handshakes with one node at a time. They cannot be paced, because Raft uses the same port. */
const maxHandshakes = 8

/** Implements `Connect`: directly for the tasks of this node, and through a tunnel to their agent for others. */
export class Connector {
  readonly #options: ConnectorOptions
  readonly #nodes = new Map<string, { tunnels: Set<Tunnel>; missedPings: number }>()
  readonly #dials = new Map<string, { limit: LimitFunction; failure?: Error }>()
  readonly #stopPings: () => void
  readonly #adoptedBy = performance.now() + adoptionMs
  #count = 0

  constructor(options: ConnectorOptions) {
    this.#options = options
    options.cluster.peers.serve(pingPath, async (_from, _request, response) => void response.end())
    this.#stopPings = every(options.pingMs ?? 2000, () => this.#ping())
  }

  readonly connect: Connect = async ({ task, attempt, port }, signal) => {
    const { cluster } = this.#options
    const row = cluster.state().tasks.get(task)
    if (row?.attempt !== attempt || row.node === null) throw notRunning(task)
    if (row.node === cluster.self.node) return this.#connectHere({ task, attempt, port }, signal)
    this.#checkLimit()
    try {
      return await this.#open(row.node, { task, attempt, port }, signal)
    } catch (cause) {
      signal?.throwIfAborted()
      if (cause instanceof ProblemError) throw cause
      const name = cluster.state().nodes.get(row.node)?.name ?? row.node
      const detail = `Node ${name} is unreachable: ${(cause as Error).message}.`
      throw new ProblemError('node_unreachable', detail, { cause })
    }
  }

  /** Serves an authenticated `alpn.tunnel` connection. The opening reply is `null` or a problem. */
  async accept(socket: TLSSocket, member: number): Promise<void> {
    const tunnel = this.#track(nodeIdOf(member), socket)
    try {
      const { task, attempt, port } = JSON.parse(await tunnel.opening()) as TaskPort
      this.#checkLimit(1)
      const local = await this.#connectHere({ task, attempt, port })
      tunnel.write('null')
      splice(tunnel, local)
    } catch (error) {
      const problem = error instanceof ProblemError ? error : new ProblemError('internal', String(error))
      tunnel.end(JSON.stringify(problem.toProblem()))
    }
  }

  close(): void {
    this.#stopPings()
    for (const { tunnels } of this.#nodes.values()) for (const tunnel of tunnels) tunnel.destroy()
  }

  async #connectHere({ task, attempt, port }: TaskPort, signal?: AbortSignal) {
    const { cluster, ports } = this.#options
    const awaitsAdoption = () => {
      const row = cluster.state().tasks.get(task)
      return (
        row?.state === 'Running' &&
        row.attempt === attempt &&
        row.node === cluster.self.node &&
        !ports.has(task, attempt)
      )
    }
    while (performance.now() < this.#adoptedBy && awaitsAdoption()) {
      await delay(50)
      signal?.throwIfAborted()
    }
    return pace(await ports.connect(task, attempt, port, signal))
  }

  async #open(node: string, target: TaskPort, signal = new AbortController().signal): Promise<Tunnel> {
    const { cluster } = this.#options
    const member = cluster.state().nodes.get(node)?.member
    if (member === undefined) throw new Error('it is not in this cluster')
    const tunnel = this.#track(node, await this.#dial(member, signal))
    const abort = () => tunnel.destroy()
    signal.addEventListener('abort', abort)
    try {
      tunnel.write(JSON.stringify(target))
      const refusal = Problem.nullable().parse(JSON.parse(await tunnel.opening()))
      if (refusal) throw new ProblemError(refusal.code, refusal.detail, { hint: refusal.hint })
      return tunnel
    } catch (error) {
      abort()
      throw error
    } finally {
      signal.removeEventListener('abort', abort)
    }
  }

  async #dial(member: number, signal: AbortSignal): Promise<TLSSocket> {
    const reasons: string[] = []
    for (const address of await this.#options.addresses.of(member))
      try {
        return await this.#dialAt(address, member, signal)
      } catch (error) {
        reasons.push((error as Error).message)
      }
    throw new Error(reasons.join('; ') || 'no known address')
  }

  /** When a dial fails, those that wait behind it fail too, so that their timeouts do not add up. */
  #dialAt(address: string, member: number, signal: AbortSignal): Promise<TLSSocket> {
    const key = `${member} ${address}`
    const dials = this.#dials.get(key) ?? { limit: pLimit(maxHandshakes) }
    this.#dials.set(key, dials)
    const earlier = dials.failure
    return dials.limit(async () => {
      await ownTurn()
      if (dials.failure && dials.failure !== earlier) throw dials.failure
      const peer = { member, protocol: alpn.tunnel, timeoutMs: connectMs, signal }
      return dial(this.#options.self, [address], peer).catch((error: Error) => {
        if (!signal.aborted) dials.failure = error
        throw error
      })
    })
  }

  #checkLimit(own = 0): void {
    const { maxTunnels = 8192 } = this.#options
    if (this.#count - own >= maxTunnels)
      throw new ProblemError('busy', `A node has reached its limit of ${maxTunnels} tunnels to other nodes.`)
  }

  #track(node: string, socket: TLSSocket): Tunnel {
    const tunnel = new Tunnel(pace(socket))
    const peer = this.#nodes.get(node) ?? { tunnels: new Set(), missedPings: 0 }
    this.#nodes.set(node, peer)
    peer.tunnels.add(tunnel)
    this.#count++
    socket.once('close', () => {
      this.#count--
      peer.tunnels.delete(tunnel)
      if (!peer.tunnels.size) this.#nodes.delete(node)
    })
    return tunnel
  }

  /** Unlike the leader's liveness table, a ping also notices a partition between just these two nodes. */
  #ping(): void {
    const { peers } = this.#options.cluster
    for (const [node, peer] of this.#nodes)
      if (++peer.missedPings > maxMissedPings)
        for (const tunnel of peer.tunnels) tunnel.destroy(new Error('the node stopped responding'))
      else
        peers.request(node, { method: 'GET', path: pingPath }).then(
          ({ body }) => {
            body.resume()
            peer.missedPings = 0
          },
          () => undefined,
        )
  }
}
