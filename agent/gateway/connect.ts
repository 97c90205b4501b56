import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { TLSSocket } from 'node:tls'
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import { Problem, ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { every } from '../time/every.ts'
import { notRunning, type Replace, type TaskPorts } from '../node/attempt/task-ports.ts'
import type { AddressBook } from '../peers/address-book.ts'
import { alpn, dial, type Self } from '../peers/tls.ts'
import { splice, Tunnel } from '../peers/tunnel.ts'
import { nodeIdOf } from '../state/nodes/rules.ts'
import type { ExpectedConnections } from '../net/expected-connections.ts'
import { DirectTunnels } from './direct-tunnels.ts'
import type { GatewayThread } from './threads/gateway-thread.ts'
import { lend } from './threads/lending.ts'
import type { TaskPort } from './threads/protocol.ts'

/**
 * Opens a byte stream to a task's port, on whichever node the task runs. It needs no leader, and checks no permissions.
 * Rejects with a ProblemError if the attempt is not running, is being stopped or refuses the connection, or if its node
 * is unreachable. Nothing has reached the task then.
 */
export type Connect = (target: TaskPort, signal?: AbortSignal) => Promise<Duplex>

/**
 * Like `Connect`, but lends the stream to the gateway's thread through `port`. Resolves to the key if it is a direct
 * tunnel. `closed` aborts when the port closes. `isIndirect` says that a direct tunnel was not recognized.
 */
export type LendConnection = (
  target: TaskPort,
  port: MessagePort,
  closed: AbortSignal,
  isIndirect: boolean,
) => Promise<string | undefined>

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

/** Implements `Connect`: directly for the tasks of this node, and through a tunnel to their agent for others. */
export class Connector {
  readonly #options: ConnectorOptions
  readonly #nodes = new Map<string, { tunnels: Set<Duplex>; missedPings: number }>()
  readonly #direct: DirectTunnels
  readonly #maxTunnels: number
  readonly #stopPings: () => void
  readonly #adoptedBy = performance.now() + adoptionMs
  #count = 0

  constructor(options: ConnectorOptions) {
    this.#options = options
    this.#maxTunnels = options.maxTunnels ?? 8192
    this.#direct = new DirectTunnels(options.cluster.peers)
    options.cluster.peers.serve(pingPath, async (_from, _request, response) => void response.end())
    this.#stopPings = every(options.pingMs ?? 2000, () => this.#ping())
  }

  readonly connect: Connect = async ({ task, attempt, port }, signal) => {
    const { cluster } = this.#options
    const node = this.#nodeOf({ task, attempt, port })
    if (node === cluster.self.node) return this.#connectHere({ task, attempt, port }, signal)
    this.#checkLimit()
    try {
      return await this.#open(node, { task, attempt, port }, signal)
    } catch (cause) {
      signal?.throwIfAborted()
      if (cause instanceof ProblemError) throw cause
      const name = cluster.state().nodes.get(node)?.name ?? node
      const detail = `Node ${name} is unreachable: ${(cause as Error).message}.`
      throw new ProblemError('node_unreachable', detail, { cause })
    }
  }

  readonly lend: LendConnection = async (target, port, closed, isIndirect) => {
    const node = this.#nodeOf(target)
    const give = <T extends Duplex>(stream: T) => (closed.aborted ? stream.destroy() : lend(stream, port))
    if (node === this.#options.cluster.self.node) return void (await this.#connectHere(target, closed, give))
    this.#checkLimit()
    if (isIndirect) this.#direct.avoid(node)
    const direct = await this.#direct.open(node, target, closed)
    if (direct) this.#track(node, give(direct.socket))
    else give(await this.connect(target, closed))
    return direct?.key
  }

  /** Accepts direct tunnels, which this thread never reads. */
  serveDirect(expected: ExpectedConnections, thread: GatewayThread): void {
    this.#direct.serve(expected, (node, { socket, key }, target) => {
      const channel = this.#count < this.#maxTunnels && thread.open()
      if (!channel) return void socket.destroy()
      const { port1, port2 } = new MessageChannel()
      this.#track(node, lend(socket, port1))
      channel.tell('serveTunnel', port2, key, target)
    })
  }

  /** Closes the tunnels to and from a removed member. */
  forget(member: number): void {
    for (const tunnel of this.#nodes.get(nodeIdOf(member))?.tunnels ?? []) tunnel.destroy()
  }

  /** Serves an authenticated `alpn.tunnel` connection. The opening reply is `null` or a problem. */
  async accept(socket: TLSSocket, member: number): Promise<void> {
    const tunnel = this.#track(nodeIdOf(member), new Tunnel(socket), socket)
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

  #nodeOf({ task, attempt }: TaskPort): string {
    const row = this.#options.cluster.state().tasks.get(task)
    if (row?.attempt !== attempt || row.node === null) throw notRunning(task)
    return row.node
  }

  async #connectHere({ task, attempt, port }: TaskPort, signal?: AbortSignal, replace?: Replace) {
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
    return ports.connect(task, attempt, port, signal, replace)
  }

  async #open(node: string, target: TaskPort, signal = new AbortController().signal): Promise<Tunnel> {
    const { cluster, self, addresses } = this.#options
    const member = cluster.state().nodes.get(node)?.member
    if (member === undefined) throw new Error('it is not in this cluster')
    const peer = { member, protocol: alpn.tunnel, timeoutMs: connectMs, signal }
    const socket = await dial(self, await addresses.of(member), peer)
    const tunnel = this.#track(node, new Tunnel(socket), socket)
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

  #checkLimit(own = 0): void {
    if (this.#count - own >= this.#maxTunnels)
      throw new ProblemError(
        'busy',
        `A node has reached its limit of ${this.#maxTunnels} tunnels to other nodes.`,
      )
  }

  #track<T extends Duplex>(node: string, tunnel: T, socket: Duplex = tunnel): T {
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
