import type { IncomingMessage, ServerResponse } from 'node:http'
import { z } from 'zod'
import { Liveness, ProblemError, Usage } from '../../contract/index.ts'
import type { NodeLiveness, Peers } from '../cluster-interface/cluster.ts'
import type { AddressBook } from './address-book.ts'
import { CallAround } from './call-around.ts'
import { readWhole } from './exchange.ts'
import { judgement, Ledger } from './liveness.ts'
import type { Log } from './tls.ts'
import { every } from '../time/every.ts'

export interface HeartbeatOptions {
  readonly peers: Pick<Peers, 'request' | 'serve'> & {
    setLiveness(table: ReadonlyMap<string, NodeLiveness>): void
  }
  /** This node's id. */
  readonly self: string
  /** Returns the leader's node ID, if known. */
  readonly leader: () => string | null
  /** Returns the IDs of all nodes, including this one. */
  readonly nodes: () => readonly string[]
  /** Returns the node IDs of the voters. */
  readonly voters: () => readonly string[]
  readonly usage: () => Usage
  /** Member addresses, which heartbeats share so that two nodes can find each other through a third. */
  readonly addresses: Pick<AddressBook, 'learned' | 'hint'>
  /** Returns monotonic milliseconds. */
  readonly clock: () => number
  /** Callbacks for task leases and for tracking staleness. */
  readonly lease?: {
    /** Returns the latest confirmation of this leader by a majority. */
    readonly office: () => Office | null
    /** Called when a confirmed leader accepted a heartbeat that was sent at this `sinceBoot` time. */
    readonly heard: (at: number) => void
    /** Called when no leader accepted a heartbeat. */
    readonly unheard?: () => void
    readonly sinceBoot: () => number
    /** Called with the age of the leader's confirmation, in ms, and its applied index at that time. */
    readonly told?: (ageMs: number, index: number) => void
  }
  readonly log: Log
}

/** A majority's confirmation of a leader: how long ago it was requested, in ms, and the leader's applied index then. */
export interface Office {
  readonly ageMs: number
  readonly index: number
}

const Addresses = z.array(z.tuple([z.int().positive(), z.string().max(300)])).max(1000)
const Beat = z.object({
  usage: Usage.nullable(),
  restarting: z.boolean().default(false),
  addresses: Addresses.default([]),
})
const Row = z.object({
  node: z.string(),
  liveness: Liveness,
  silent_ms: z.int().nullable(),
  usage: Usage.nullable(),
})
const Table = z.object({
  nodes: z.array(Row),
  addresses: Addresses.default([]),
  office_ms: z.number().nullable().default(0),
  office_index: z.int().optional(),
})
const intervalMs = 1_000
const maxBytes = 4 << 20

/**
 * Sends this node's usage to the leader every second, and receives the liveness of all nodes. Heartbeats are not
 * written to the log and do not depend on wall clocks.
 */
export class Heartbeat {
  readonly #options: HeartbeatOptions
  /** Defined while this node leads. */
  #ledger: Ledger | undefined
  /** The deadlines of announced restarts. Every node tracks them, in case it becomes the leader. */
  readonly #restarting = new Map<string, number>()
  #table: ReadonlyMap<string, NodeLiveness> = new Map()
  #tableAt: number
  #lastBeat: number
  #usage: Usage | null = null
  readonly #around: CallAround
  #beating: Promise<void> | undefined
  /** Aborts a pending heartbeat when the leader changes. */
  #asking = new AbortController()
  #stopTimer: (() => void) | undefined
  #stopped = false
  #isShuttingDown = false

  constructor(options: HeartbeatOptions) {
    this.#options = options
    this.#tableAt = this.#lastBeat = options.clock()
    this.#around = new CallAround({ ...options, isThere: (node) => this.#isThere(node) })
    options.peers.serve('/heartbeat', (from, request, response) => this.#answer(from, request, response))
  }

  start(): void {
    this.#stopTimer ??= every(intervalMs, () => void this.#beatUnlessBeating())
  }

  /**
   * Cancels a pending heartbeat to the old leader, which may have vanished, and starts the new leader's timers at once.
   */
  async leaderChanged(): Promise<void> {
    this.#asking.abort()
    this.#asking = new AbortController()
    await this.#beating
    if (!this.#stopped) await this.#beatUnlessBeating()
  }

  #beatUnlessBeating(): Promise<void> {
    this.#beating ??= this.beat().finally(() => (this.#beating = undefined))
    return this.#beating
  }

  stop(): void {
    this.#stopTimer?.()
    this.#stopped = true
  }

  /** Sends one heartbeat. Never throws. */
  async beat(): Promise<void> {
    this.#measure()
    this.#lead()
    const leader = this.#options.leader()
    if (this.#ledger) return this.#publishOwn(this.#ledger)
    if (leader === null || leader === this.#options.self || !(await this.#report(leader))) {
      this.#doubt(leader === null)
      this.#around.ask()
      this.#options.lease?.unheard?.()
    }
  }

  /** Announces a planned restart to every node, because any of them may become the leader in the meantime. */
  async announceRestart(): Promise<void> {
    // A later heartbeat would cancel the announcement.
    this.stop()
    const others = this.#options.nodes().filter((node) => node !== this.#options.self)
    await Promise.allSettled(others.map((node) => this.#sendTo(node, true)))
  }

  /** Has the leader place no more tasks here. Heartbeats go on, so that leases last through long grace periods. */
  async announceShutdown(): Promise<void> {
    this.#isShuttingDown = true
    await this.beat()
  }

  /** Creates or drops the ledger when leadership changes, and detects pauses of this process. */
  #lead(): void {
    const { leader, self, clock } = this.#options
    const now = clock()
    const slept = now - this.#lastBeat - intervalMs
    this.#lastBeat = now
    if (leader() !== self) this.#ledger = undefined
    else if (!this.#ledger) this.#ledger = new Ledger(this.#table)
    else if (slept > intervalMs) this.#ledger.slept(slept)
  }

  #publishOwn(ledger: Ledger): void {
    const { self, nodes, clock } = this.#options
    const now = clock()
    ledger.heard(self, now, this.#usage)
    if (this.#isShuttingDown) this.#restarting.set(self, now + judgement.restartGraceMs)
    this.#publish(ledger.table(nodes(), now, this.#restarting))
    const { lease } = this.#options
    if (lease) this.#taken(lease.sinceBoot(), lease.office()?.ageMs ?? null)
  }

  /** A deposed leader may still accept heartbeats, so leases are renewed only as of its last confirmation. */
  #taken(sentAt: number, officeAge: number | null): void {
    if (officeAge !== null) this.#options.lease?.heard(sentAt - officeAge)
  }

  async #report(leader: string): Promise<boolean> {
    const { lease } = this.#options
    const sentAt = lease?.sinceBoot() ?? 0
    try {
      const body = await this.#sendTo(leader, this.#isShuttingDown, this.#asking.signal)
      const { nodes, addresses, office_ms, office_index } = Table.parse(JSON.parse(body))
      this.#hear(addresses)
      this.#taken(sentAt, office_ms)
      if (lease && office_ms !== null && office_index !== undefined)
        lease.told?.(lease.sinceBoot() - sentAt + office_ms, office_index)
      // Whoever answered may have been deposed meanwhile; the next beat goes to its successor.
      this.#publish(new Map(nodes.map(({ node, ...judged }) => [node, judged])))
      return true
    } catch (error) {
      this.#options.log.debug({ leader, error: String(error) }, 'no response to the heartbeat')
      return false
    }
  }

  async #sendTo(node: string, restarting: boolean, until?: AbortSignal): Promise<string> {
    const timeoutMs = 2 * intervalMs
    const { body } = await this.#options.peers.request(node, {
      method: 'POST',
      path: '/heartbeat',
      body: JSON.stringify({ usage: this.#usage, restarting, addresses: this.#learned() } satisfies z.input<
        typeof Beat
      >),
      timeoutMs,
      ...(until ? { signal: until } : {}),
    })
    return readWhole(body, maxBytes, timeoutMs)
  }

  async #answer(from: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const parsed = Beat.safeParse(JSON.parse(await readWhole(request, maxBytes)))
    if (!parsed.success) throw new ProblemError('invalid_request', z.prettifyError(parsed.error))
    const { usage, restarting, addresses } = parsed.data
    this.#hear(addresses)
    const now = this.#options.clock()
    if (restarting) this.#restarting.set(from, now + judgement.restartGraceMs)
    else this.#restarting.delete(from)
    if (this.#options.leader() !== this.#options.self) {
      // Without a leader, probes are the only news of another node's usage and warnings.
      const row = this.#table.get(from)
      if (row) this.#table = new Map(this.#table).set(from, { ...row, usage })
      throw new ProblemError('no_leader')
    }
    this.#ledger ??= new Ledger(this.#table)
    this.#ledger.heard(from, now, usage)
    const table = this.#ledger.table(this.#options.nodes(), now, this.#restarting)
    response.setHeader('content-type', 'application/json')
    const rows = [...table].map(([node, judged]) => ({ node, ...judged }))
    const office = this.#options.lease?.office() ?? null
    const confirmed = { office_ms: office?.ageMs ?? null, office_index: office?.index }
    response.end(
      JSON.stringify({ nodes: rows, addresses: this.#learned(), ...confirmed } satisfies z.input<
        typeof Table
      >),
    )
  }

  #learned(): [number, string][] {
    return [...this.#options.addresses.learned()]
  }

  #hear(addresses: readonly [number, string][]): void {
    for (const [member, address] of addresses) this.#options.addresses.hint(member, address)
  }

  #publish(table: ReadonlyMap<string, NodeLiveness>): void {
    this.#tableAt = this.#options.clock()
    this.#table = table
    this.#around.forget()
    this.#options.peers.setLiveness(table)
  }

  /** Marks the liveness of all nodes as unknown while no leader reports it. Their last usage is retained. */
  #doubt(atOnce: boolean): void {
    if (!atOnce && this.#options.clock() - this.#tableAt < judgement.suspectMs) return
    const { self, nodes } = this.#options
    const row = (node: string): NodeLiveness => {
      const answers = node === self || this.#around.answered(node)
      const usage = node === self ? this.#usage : (this.#table.get(node)?.usage ?? null)
      return { liveness: 'unknown', silent_ms: null, usage, ...(answers === undefined ? {} : { answers }) }
    }
    this.#table = new Map(nodes().map((node) => [node, row(node)]))
    this.#options.peers.setLiveness(this.#table)
  }

  /** Probes a node. An error response, such as that it is not the leader, also shows that it is reachable. */
  async #isThere(node: string): Promise<boolean> {
    try {
      await this.#sendTo(node, false)
      return true
    } catch (error) {
      return error instanceof ProblemError && error.code !== 'node_unreachable'
    }
  }

  /** If measuring fails, heartbeats repeat the last usage. */
  #measure(): void {
    try {
      this.#usage = this.#options.usage()
    } catch (error) {
      this.#options.log.warn({ error: String(error) }, 'failed to measure resource usage')
    }
  }
}
