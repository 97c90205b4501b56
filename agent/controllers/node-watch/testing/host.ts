import { holdsResources, isFinal } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import type { Command, TaskReport } from '../../../state/commands.ts'
import type { State, TaskRow } from '../../../state/state.ts'
import { workloadOf } from '../../../state/workloads/queries.ts'
import { Told } from '../../../peers/renewals.ts'

/** The part of the simulated world that a host uses. */
interface World {
  readonly state: State
  readonly now: number
  readonly leading: boolean
  readonly electedAt: number
  readonly heard: Map<string, number>
  readonly lasts: number | undefined
  readonly faults: Faults
  readonly random: () => number
  chance(probability: number): boolean
  propose(command: Command): boolean
  reportOf(node: string, boot: string): Command
  confirmsLeaderless(requester: Host): boolean
  leaseOver(state: State, task: TaskRow, heard: number): boolean
}

export interface Faults {
  /** A planted fault that the test must detect. */
  readonly noWatchdog?: boolean
  readonly impatient?: boolean
  readonly gullible?: boolean
  readonly forgetful?: boolean
  readonly stubborn?: boolean
  readonly careless?: boolean
}

interface Container {
  readonly task: string
  readonly attempt: number
  /** When the container exits. After SIGTERM, it uses a part of its grace period. */
  endsAt: number
  stopped: TaskReport['reason'] | null
  isPaused?: boolean
}

/** A simulated node: an agent that acts like the reconciler, a watchdog, and containers that outlive both. */
export class Host {
  readonly id: string
  readonly running = new Map<string, Container>()
  /** `deposed` reaches only a stale leader. `aside` reaches every node except the leader. */
  link: 'up' | 'down' | 'deposed' | 'aside' = 'up'
  deposedAt = 0
  alive = true
  on = true
  /** The nodes to which this voter has confirmed that there is no leader. */
  told: Told
  #boot = 1
  #heard: number
  #known: State
  /** The leases that the watchdog enforces. Each is recorded before its task starts. */
  #leases: TaskRow[] = []
  #reports: TaskReport[] = []
  readonly #begun = new Set<string>()
  readonly #world: World

  constructor(id: string, world: World) {
    this.id = id
    this.#world = world
    this.#heard = world.now
    this.told = new Told(world.now * 1000)
    this.#known = world.state
  }

  tell(): void {
    this.#world.propose(this.#world.reportOf(this.id, `${this.id}-${this.#boot}`))
  }

  kill(): void {
    this.alive = false
  }

  revive(): void {
    if (this.alive || !this.on) return
    this.alive = true
    this.told = new Told(this.#world.now * 1000)
  }

  /** Answers another node's question whether the cluster has no leader. */
  confirmsLeaderless(node: string): boolean {
    const seesLeader = (this.link === 'up' && this.#world.leading) || this.link === 'deposed'
    if (!seesLeader) this.told.tell(node, this.#world.now * 1000)
    return !seesLeader
  }

  /** Whether the host follows a leader that has a quorum. */
  get led(): boolean {
    return this.link === 'up' && this.#world.leading
  }

  powerOff(): void {
    this.on = this.alive = false
    this.running.clear()
  }

  powerOn(): void {
    if (this.on) return
    this.on = true
    this.revive()
    this.#boot++
    this.#begun.clear()
    this.#leases = []
    this.#heard = this.#world.now
  }

  tick(): void {
    const { now } = this.#world
    for (const [key, one] of this.running)
      if (one.endsAt <= now && (!one.isPaused || one.stopped)) this.#ended(key, one)
    if (!this.on) return
    if (!this.#world.faults.noWatchdog)
      for (const task of this.#leases)
        if (this.#world.leaseOver(this.#known, task, this.#heard + 3)) this.#pause(task)
    if (!this.alive) return
    this.#beat()
    this.#obey()
    if (this.led) this.#deliver()
  }

  #beat(): void {
    const { now, heard, electedAt } = this.#world
    // A leader that was deposed answers with the time since a majority last confirmed it.
    if (this.link === 'deposed') {
      const confirmed = this.#world.faults.gullible ? now : Math.min(this.deposedAt, electedAt)
      this.#heard = Math.max(this.#heard, confirmed)
      return
    }
    if (!this.led) {
      if (this.link !== 'down' && this.#world.confirmsLeaderless(this)) this.#heard = now
      return
    }
    if (this.#world.state.nodes.get(this.id)?.boot_id !== `${this.id}-${this.#boot}`) this.tell()
    this.#known = this.#world.state
    heard.set(this.id, now)
    this.#heard = now
  }

  #obey(): void {
    const mine = [...this.#known.tasks.values()].filter(
      ({ node, state }) => node === this.id && holdsResources(state),
    )
    for (const task of mine) {
      const container = this.running.get(task.id)
      const stop = workloadOf(this.#known, task.workload)?.stop_requested
      if (container?.attempt === task.attempt) {
        if (this.#world.leaseOver(this.#known, task, this.#heard)) this.#pause(task)
        else if (container.isPaused && this.led)
          container.isPaused = !this.#world.propose({
            type: 'task.resume',
            task: task.id,
            attempt: task.attempt,
            seconds: 1,
          })
        if (!container.isPaused && (stop || task.evict)) this.#stop(task.id, task, 'evicted')
      } else if (!container && this.led) this.#begin(task, Boolean(stop || task.evict))
    }
    if (!this.led || this.#world.faults.stubborn) return
    // Stop the containers that are no longer assigned to this host.
    for (const [id, { attempt }] of this.running) {
      const row = this.#known.tasks.get(id)
      if (row?.node !== this.id || row.attempt !== attempt || isFinal(row.state))
        this.#stop(id, row, 'unwanted')
    }
  }

  #begin(task: TaskRow, unwanted: boolean): void {
    const key = `${task.id} ${task.attempt}`
    const reported = this.#reports.some(
      (report) => report.task === task.id && report.attempt === task.attempt,
    )
    if (reported || this.#begun.has(key) || this.#world.chance(0.3)) return
    const report = { type: 'task.report', task: task.id, attempt: task.attempt, node: this.id } as const
    const boot_id = `${this.id}-${this.#boot}`
    if (task.boot_id != null && task.boot_id !== boot_id) {
      const reason = { code: 'host_restarted', text: message('lost.host_restarted', {}) }
      this.#reports.push({ ...report, state: 'Failed', reason })
      return
    }
    if (unwanted) {
      this.#reports.push({ ...report, state: 'Stopped' })
      return
    }
    const announced = {
      ...report,
      state: 'Starting' as const,
      token_sha256: key,
      boot_id,
    }
    this.#world.propose(announced)
    const row = this.#world.state.tasks.get(task.id)
    const agreed = row?.attempt === task.attempt && row.node === this.id && row.token_sha256 === key
    if (!agreed || isFinal(row.state)) return
    this.#begun.add(key)
    this.#leases = [...this.#leases.filter(({ id }) => id !== task.id), task]
    const lasts = this.#world.lasts ?? 5 + Math.floor(this.#world.random() * 200)
    this.running.set(task.id, {
      task: task.id,
      attempt: task.attempt,
      endsAt: this.#world.now + lasts,
      stopped: null,
    })
    this.#reports.push({ ...report, state: 'Running' })
  }

  #pause({ id, attempt }: TaskRow): void {
    const container = this.running.get(id)
    if (container?.attempt === attempt) container.isPaused = true
  }

  #stop(id: string, task: TaskRow | undefined, code: string): void {
    const container = this.running.get(id)
    if (!container || container.stopped) return
    const workload = task && workloadOf(this.#known, task.workload)
    const grace = Math.max(workload?.grace_seconds ?? 0, task?.evict?.grace_seconds ?? 0)
    container.stopped = { code, text: { key: code } }
    const stopSeconds = 1 + Math.floor(this.#world.random() * (grace + 1))
    container.endsAt = Math.min(container.endsAt, this.#world.now + stopSeconds)
  }

  #ended(id: string, { task, attempt, stopped }: Container): void {
    this.running.delete(id)
    this.#leases = this.#leases.filter((lease) => lease.id !== id)
    if (stopped?.code === 'unwanted') return
    const state =
      stopped?.code === 'evicted' ? 'Stopped' : stopped || this.#world.chance(0.3) ? 'Failed' : 'Succeeded'
    const reason = stopped ?? { code: 'exit_code', text: message('exit.code', { code: 1 }) }
    this.#reports.push({ type: 'task.report', task, attempt, node: this.id, state, reason })
  }

  /** Delivers reports in random order, and repeats some of them later. */
  #deliver(): void {
    const late = this.#reports.splice(0).toSorted(() => this.#world.random() - 0.5)
    for (const report of late) {
      if (this.#world.chance(0.2)) this.#reports.push(report)
      this.#world.propose(report)
      // Simulate a retry after a lost response.
      if (this.#world.chance(0.2)) this.#reports.push(report)
    }
  }
}
