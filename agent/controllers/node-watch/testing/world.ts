// Simulates hosts and a log in virtual time, with the real rules, loss policies and lease arithmetic.
import {
  type Actor,
  type WorkloadSpec,
  holdsResources,
  type Inventory,
  type Liveness,
  isFinal,
  type LossPolicy,
} from '../../../../contract/index.ts'
import { stateLevel } from '../../../daemon/version.ts'
import { isOver } from '../../../node/host/lease-deadlines.ts'
import { apply } from '../../../state/apply.ts'
import type { NodeLiveness } from '../../../cluster-interface/cluster.ts'
import type { Command, CommandOf } from '../../../state/commands.ts'
import { leaseSecondsOf } from '../../../state/tasks/leases.ts'
import { waits } from '../../../state/tasks/gangs.ts'
import type { State, TaskRow } from '../../../state/state.ts'
import { emptyState } from '../../../state/core/transaction.ts'
import { gangsOf, workloadOf } from '../../../state/workloads/queries.ts'
import { judge } from '../../../peers/liveness.ts'
import { isMajority, vouchedFor } from '../../../peers/renewals.ts'
import { drainController } from '../../drains.ts'
import { awaitsReplacement, lossesDue } from '../losses.ts'
import { type Faults, Host } from './host.ts'
import { plan } from '../../../scheduler/plan.ts'
import { calm } from '../../../scheduler/surroundings.ts'

const GiB = 1024 ** 3
/** All three hosts vote. */
const confs = [[0, 1, 2]]
const system: Actor = { kind: 'system' }

/** Returns the leader's commands for pending workloads. `time` is its wall clock in ms. */
export type Planning = (
  state: State,
  time: number,
  liveness: (node: string) => Liveness,
) => readonly Command[]

/** The longest grace period of any workload or drain, in seconds. */
const maxGrace = 4
/**
 * How long a replaced attempt may keep running under `replace-now` once its host is reachable. The host learns of the
 * replacement within a second, and its grace period ends at most a second late.
 */
const maxReplacedSeconds = maxGrace + 3

/** A deterministic, seeded simulation in steps of one second. */
export class World {
  readonly hosts: readonly Host[]
  readonly random: () => number
  readonly faults: Faults
  state: State = emptyState
  now = 1_000
  /** Whether a leader has a quorum. Nothing can be written without one. */
  leading = true
  /** When the current leader was elected. `heard` holds the time of each node's last heartbeat. */
  electedAt = 0
  readonly heard = new Map<string, number>()
  /** The run time of every task in seconds. By default it is random. */
  lasts: number | undefined
  /** The code and task ID of each task event. */
  readonly told: string[] = []
  /** Tasks that ran twice at once although their policy forbids it, or for longer than it allows. */
  readonly overlaps: string[] = []
  /** How many seconds each replaced attempt has overlapped with its successor while its host was reachable. */
  readonly #replaced = new Map<string, number>()
  readonly #planning: Planning | undefined
  #liveness: ReadonlyMap<string, NodeLiveness> = new Map()
  readonly #decided = new Map<string, CommandOf<'task.lost' | 'task.replace'>>()
  #index = 0
  #submitted = 0

  /** Without `planning`, tasks are placed arbitrarily, which exercises more edge cases. */
  constructor(random: () => number, faults: Faults = {}, planning?: Planning) {
    this.random = random
    this.faults = faults
    this.#planning = planning
    this.propose({
      type: 'cluster.create',
      id: 'c',
      name: 'lab',
      ca: 'pem',
      sealed_ca_key: 'x',
      admin: { name: 'admin', password_hash: 'x' },
      node: { name: 'host-1', address: 'h1:1' },
    })
    for (const n of [2, 3]) {
      this.propose({ type: 'joinToken.create', sha256: `t${n}`, expires_at: '2099-01-01T00:00:00.000Z' })
      this.propose({ type: 'node.join', token_sha256: `t${n}`, name: `host-${n}`, address: `h${n}:1` })
    }
    this.hosts = [1, 2, 3].map((n) => new Host(`node-${n}`, this))
    for (const host of this.hosts) host.tell()
  }

  chance(probability: number): boolean {
    return this.random() < probability
  }

  pick<T>(from: readonly T[]): T | undefined {
    return from[Math.floor(this.random() * from.length)]
  }

  /** Returns false if the command was rejected. The proposer's clock is off by up to ten minutes. */
  propose(command: Command): boolean {
    const skew = (this.random() - 0.5) * 1200
    const at = new Date(Date.UTC(2026, 0, 1) + (this.now + skew) * 1000).toISOString()
    const { state, outcome, events } = apply(this.state, ++this.#index, { v: 1, at, actor: system, command })
    this.state = state
    for (const { code, subject } of events)
      if (subject.kind === 'task') this.told.push(`${code} ${subject.id}`)
    return !('problem' in outcome)
  }

  submit(): void {
    const policies: LossPolicy[] = [
      { kind: 'hold' },
      { kind: 'lease', seconds: 10 + Math.floor(this.random() * 10) },
      { kind: 'replace-now' },
    ]
    const replicas = 1 + Math.floor(this.random() * 3)
    const role = { replicas, command: ['x'], env: {}, resources: { cpu: 1, memory: 1, gpu: 0, disk: 0 } }
    const spec: WorkloadSpec = {
      name: 'x',
      type: 'script',
      tags: [],
      roles: { worker: role },
      grace_seconds: Math.floor(this.random() * 5),
      loss_policy: this.pick(policies) ?? { kind: 'hold' },
      retries: { limit: Math.floor(this.random() * 4), backoff_seconds: 1, max_backoff_seconds: 5 },
      ...(this.chance(0.3)
        ? { roles: { worker: { ...role, replicas: 1 } }, array: { indices: [1, 2, 3], limit: 2 } }
        : {}),
    }
    this.propose({
      type: 'workload.create',
      kind: 'experiment',
      id: `e${++this.#submitted}`,
      spec,
      owner: 'admin',
    })
  }

  /** Advances the simulation by one second, running the hosts in random order. */
  tick(): void {
    this.now++
    for (const host of this.hosts.toSorted(() => this.random() - 0.5)) host.tick()
    if (this.leading) {
      this.#lead()
      if (this.#planning) this.#plan(this.#planning)
      else this.#place()
    }
    this.#check()
  }

  /** Runs the leader's liveness, task loss and drain checks. */
  #lead(): void {
    const table = new Map<string, NodeLiveness>()
    for (const { id } of this.hosts) {
      const silent_ms = (this.now - Math.max(this.electedAt, this.heard.get(id) ?? 0)) * 1000
      const row = this.state.nodes.get(id)
      const liveness = judge(silent_ms, false)
      if ((liveness === 'unreachable') !== Boolean(row?.unreachable_since))
        this.propose({ type: 'node.liveness', node: id, unreachable: liveness === 'unreachable', silent_ms })
      const hurried = this.faults.impatient ? 60_000 : 0
      table.set(id, { liveness, silent_ms: silent_ms + (silent_ms >= 8000 ? hurried : 0), usage: null })
    }
    this.#liveness = table
    const unrenewed = (node: string) =>
      this.faults.forgetful || this.faults.impatient ? Infinity : this.#sinceRenewed(node)
    const now = Date.UTC(2026, 0, 1) + this.now * 1000
    this.#commitDecided()
    this.#decide(lossesDue(this.state, table, unrenewed), now)
    for (const node of drainController.all(this.state))
      for (const command of drainController.reconcile(this.state, node, now).commands ?? [])
        this.propose(command)
  }

  #decide(losses: readonly CommandOf<'task.lost'>[], now: number): void {
    const replaceable = losses.filter((lost) => awaitsReplacement(this.state, lost))
    const liveness = (node: string) => this.#liveness.get(node)?.liveness ?? 'unknown'
    const planned = replaceable.length
      ? plan(this.state, { ...calm(now), liveness, replaceable }).commands
      : []
    const ended = losses.filter((lost) => !replaceable.includes(lost))
    for (const command of [...ended, ...planned.filter((one) => one.type === 'task.replace')]) {
      const lost = command.type === 'task.lost' ? command : command.lost[0]
      if (lost?.resumes === undefined) this.propose(command)
      else if (!this.#decided.has(lost.task)) this.#decided.set(lost.task, command)
    }
  }

  /** A decision can take seconds to be committed, and its node may return in the meantime. */
  #commitDecided(): void {
    const sent = (lost: CommandOf<'task.lost'>) =>
      this.faults.careless ? { ...lost, resumes: this.state.tasks.get(lost.task)?.resumes ?? 0 } : lost
    for (const [task, command] of this.#decided) {
      if (this.chance(0.8)) continue
      this.#decided.delete(task)
      this.propose(
        command.type === 'task.lost' ? sent(command) : { ...command, lost: command.lost.map(sent) },
      )
    }
  }

  #sinceRenewed(node: string): number {
    const ages = this.hosts.flatMap((host, member): [number, number][] =>
      host.alive && host.link === 'up' ? [[member, host.told.age(node, this.now * 1000)]] : [],
    )
    return vouchedFor(confs, new Map(ages))
  }

  /** Returns whether a majority of the voters confirms that there is no leader. */
  confirmsLeaderless(requester: Host): boolean {
    const reached = this.hosts.filter((host) => host === requester || (host.alive && host.link !== 'down'))
    const without = reached.filter((host) => host.confirmsLeaderless(requester.id))
    return isMajority(confs, new Set(without.map((host) => this.hosts.indexOf(host))))
  }

  #plan(planning: Planning): void {
    if (!this.state.tasks.some(waits)) return
    const liveness = (node: string) => this.#liveness.get(node)?.liveness ?? 'unknown'
    const time = Date.UTC(2026, 0, 1) + this.now * 1000
    for (const command of planning(this.state, time, liveness)) this.propose(command)
  }

  /** Places tasks on any reachable host. */
  #place(): void {
    for (const { id } of this.state.workloads.values()) {
      const workload = workloadOf(this.state, id)
      if (!workload || isFinal(workload.state)) continue
      const tasks = workload.tasks.flatMap((task) => this.state.tasks.get(task) ?? [])
      for (const gang of gangsOf(workload, tasks)) {
        const waiting = gang.filter(waits)
        const placements = waiting.map(({ id: task, attempt }) => ({
          task,
          attempt: attempt + 1,
          node: this.#anyNode(),
          runtime: 'process' as const,
          gpus: [],
        }))
        if (waiting.length) this.propose({ type: 'workload.place', id, placements })
      }
    }
  }

  #anyNode(): string {
    const fresh = this.hosts.filter(({ id }) => this.now - (this.heard.get(id) ?? 0) < 4)
    return this.pick(fresh)?.id ?? 'node-1'
  }

  /** Checks the containers that really run on the hosts, not the replicated state. */
  #check(): void {
    const running = new Map<string, { readonly attempt: number; readonly host: Host }[]>()
    for (const host of this.hosts)
      for (const { task, attempt, isPaused } of host.running.values())
        if (!isPaused) running.set(task, [...(running.get(task) ?? []), { attempt, host }])
    for (const [task, where] of running) {
      const policy = this.policyOf(task)
      if (where.length < 2 || (policy === 'replace-now' && !this.#isTooLong(task, where))) continue
      const each = where.map(({ attempt, host }) => `${attempt} on ${host.id}`)
      this.overlaps.push(`${this.now}: ${task} (${String(policy)}) runs as ${each.join(' and ')}`)
    }
  }

  #isTooLong(task: string, where: readonly { readonly attempt: number; readonly host: Host }[]): boolean {
    const newest = Math.max(...where.map(({ attempt }) => attempt))
    const heard = where.filter(({ attempt, host }) => attempt < newest && host.alive && host.led)
    const times = heard.map(({ attempt }) => {
      const key = `${task} ${attempt}`
      const seconds = (this.#replaced.get(key) ?? 0) + 1
      this.#replaced.set(key, seconds)
      return seconds
    })
    return times.some((seconds) => seconds > maxReplacedSeconds)
  }

  policyOf(task: string): LossPolicy['kind'] | undefined {
    return workloadOf(this.state, task.split('-')[0] ?? '')?.loss_policy.kind
  }

  /** Whether the task's lease has expired from its node's point of view. */
  leaseOver(state: State, task: TaskRow, heard: number): boolean {
    const seconds = leaseSecondsOf(state, task)
    return seconds !== undefined && isOver({ seconds }, heard * 1000, this.now * 1000)
  }

  /** Returns the mismatches between the placed tasks and the containers on the hosts. */
  unsettled(): string[] {
    const held = [...this.state.tasks.values()].filter(({ state }) => holdsResources(state))
    const lost = held.filter(({ id, attempt, node }) => {
      const host = this.hosts.find((one) => one.id === node)
      const container = host?.running.get(id)
      return container?.attempt !== attempt || container.isPaused
    })
    const extra = this.hosts.flatMap((host) =>
      [...host.running.values()].filter(({ task }) => this.state.tasks.get(task)?.node !== host.id),
    )
    return [...lost.map(({ id }) => `${id} is lost`), ...extra.map(({ task }) => `${task} runs unwanted`)]
  }

  reportOf(node: string, boot: string): Command {
    return {
      type: 'node.report',
      node,
      address: `${node}:1`,
      boot_id: boot,
      gpus: [],
      inventory: {
        runtimes: ['process'],
        default_image: null,
        gpus: [],
        state_level: stateLevel,
      } as unknown as Inventory,
      allocatable: { cpu: 6, memory: GiB, gpu: 0, disk: GiB },
    }
  }
}
