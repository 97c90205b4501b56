// Applies years of commands to the state machine of a stopped agent.
import assert from 'node:assert/strict'
import { hash, randomUUID } from 'node:crypto'
import { type ClusterStateMachine, encodeEntry, readAnswer } from '../../agent/cluster/state-machine.ts'
import { surplus } from '../../agent/controllers/archivist.ts'
import { type Command, system } from '../../agent/state/commands.ts'
import { isNextDay } from '../../agent/state/audit/event-days.ts'
import { idempotencyKeyOf } from '../../agent/state/core/idempotency.ts'
import { keptFinished } from '../../agent/state/workloads/limits.ts'
import type { TrackingWrite } from '../../agent/state/state.ts'
import type { RunDatabase } from '../../agent/tracking/database.ts'
import type { Actor, Gpu } from '../../contract/index.ts'
import type { Agent } from '../../test/cluster/lab.ts'
import { Holders } from './files.ts'
import {
  gpusPerNode,
  type Job,
  jobEveryMs,
  jobOf,
  newcomer,
  range,
  runOf,
  specOf,
  teamOf,
  users,
} from './jobs.ts'

const admin: Actor = { kind: 'user', name: 'admin', role: 'admin' }
const member = (name: string): Actor => ({ kind: 'user', name, role: 'member' })

export class History {
  /** The index of the last entry. */
  index: number
  readonly #machine: ClusterStateMachine
  readonly #runs: RunDatabase
  readonly #agents: readonly Agent[]
  readonly #code = new Map<string, string>()
  readonly #projects = new Map<string, number>()
  readonly #writes: TrackingWrite[] = []
  #running: Job[] = []
  #now = 0

  constructor(machine: ClusterStateMachine, runs: RunDatabase, agents: readonly Agent[], index: number) {
    this.#machine = machine
    this.#runs = runs
    this.#agents = agents
    this.index = index
  }

  /** Adds the users and this many finished jobs, of which the last ends about now. */
  async write(jobs: number): Promise<void> {
    const began = Date.now() - (jobs + 24) * jobEveryMs
    this.#now = began
    this.#addGpus()
    for (const user of users) this.#addUser(user)
    for (const number of range(jobs)) {
      const job = jobOf(number, began + number * jobEveryMs)
      this.#finishUntil(job.start)
      this.#submit(job)
      this.#start(job)
      // Only the last jobs stay in memory, because the rules are faster with few rows.
      if (number % 100 === 99) await this.#save(Math.max(0, keptFinished.tasks - (jobs - number)))
      if (number % 10_000 === 9999) console.error(`Generated ${number + 1} of ${jobs} jobs`)
    }
    this.#finishUntil(Infinity)
    await this.#save(keptFinished.tasks)
  }

  get #at(): string {
    return new Date(this.#now).toISOString()
  }

  #apply(command: Command, actor = system): void {
    const audited = actor.kind === 'user' && { origin: { address: '192.0.2.7', request: randomUUID() } }
    const data = encodeEntry({ v: 1, at: this.#at, actor, command, ...audited })
    readAnswer(this.#machine.apply({ index: ++this.index, term: 1, data }))
  }

  /** The agents report their real hardware again when they start. */
  #addGpus(): void {
    for (const [at, { node }] of this.#agents.entries()) {
      const { address, inventory } = this.#machine.state.nodes.get(node) ?? {}
      assert.ok(address && inventory)
      const gpus = range(gpusPerNode).map((index): Gpu => ({
        uuid: `GPU-${at}-${index}`,
        index,
        vendor: 'nvidia',
        model: 'A100',
        memory: 40 * 2 ** 30,
      }))
      this.#apply({
        type: 'node.report',
        node,
        address,
        inventory: { ...inventory, gpus, runtimes: ['docker'] },
        allocatable: { cpu: 64, memory: 2 ** 39, disk: 2 ** 42, gpu: gpus.length },
        gpus: gpus.map(({ uuid }) => uuid),
      })
    }
  }

  #addUser(name: string): void {
    const { state } = this.#machine
    const password_hash = state.users.get('admin')?.password_hash ?? ''
    this.#apply({ type: 'user.create', name, role: 'member', password_hash }, admin)
    if (name === newcomer) return
    const team = teamOf(name)
    if (!state.teams.has(team)) this.#apply({ type: 'team.put', name: team, change: {} }, admin)
    this.#apply({ type: 'team.member', team, user: name, role: 'member' }, admin)
    const project = { id: `${name}/default`, version: 1, team: null, description: '', spec: { tags: {} } }
    this.#apply({ type: 'resource.put', kind: 'project', ...project }, member(name))
    this.#projects.set(name, this.index)
  }

  #holdersOf({ node }: Job): Holders {
    return new Holders(this.#agents.filter((_, at) => at !== (node + 1) % 3))
  }

  #submit(job: Job): void {
    const { id, owner } = job
    this.#now = job.start
    if (isNextDay(this.#machine.state, this.#now)) this.#apply({ type: 'events.day' })
    if (job.hasNewCode || !this.#code.has(owner)) {
      const { pack, manifest } = this.#holdersOf(job).tree('train.py', `print("${id}")\n`, job.start)
      const tree = { bytes: pack.bytes, blobs: [pack.sha256] }
      for (const blob of [pack, { ...manifest, tree }])
        this.#apply({ type: 'blob.create', ...blob, by: `user:${owner}` }, member(owner))
      this.#code.set(owner, manifest.sha256)
    }
    const spec = specOf(job, this.#code.get(owner) ?? '')
    const idempotency = { key: idempotencyKeyOf(owner, id), request_sha256: hash('sha256', id) }
    this.#apply({ type: 'workload.create', kind: 'experiment', id, owner, spec, idempotency }, member(owner))
  }

  #attemptOf({ task, node }: Job) {
    return { task, attempt: 1, node: this.#agents[node]?.node ?? '' }
  }

  #start(job: Job): void {
    const attempt = this.#attemptOf(job)
    this.#apply({
      type: 'workload.place',
      id: job.id,
      placements: [{ ...attempt, runtime: 'docker', gpus: [job.gpu] }],
    })
    this.#apply({ type: 'task.report', ...attempt, state: 'Running', started_at: this.#at })
    this.#running.push(job)
  }

  #finishUntil(time: number): void {
    const ended = this.#running.filter(({ end }) => end <= time).sort((a, b) => a.end - b.end)
    this.#running = this.#running.filter(({ end }) => end > time)
    for (const job of ended) {
      this.#now = job.end
      const holders = this.#holdersOf(job)
      const { pack, manifest } = holders.tree('result.txt', `${job.id}\n`, job.end)
      this.#apply({
        type: 'task.report',
        ...this.#attemptOf(job),
        state: job.hasFailed ? 'Failed' : 'Succeeded',
        exit_code: Number(job.hasFailed),
        finished_at: this.#at,
        log: holders.log(
          job.task,
          this.#at,
          range(10).map((epoch) => `${job.name}: epoch ${epoch}`),
        ),
        artifacts: {
          ...manifest,
          files: 1,
          bytes: pack.bytes,
          stored: pack.bytes + manifest.bytes,
          as_of: this.#at,
        },
      })
      if (job.hasRun) this.#writes.push(...runOf(job, this.#projects.get(job.owner) ?? 0))
    }
  }

  /** Does the leader's chores, which leave `keep` finished jobs in memory, and writes to both databases. */
  async #save(keep: number): Promise<void> {
    this.#apply({ type: 'workloads.archive', ids: surplus(this.#machine.state, keep) })
    // The points go straight to the run database. The state would only hold them until the next command.
    const writes = this.#writes.splice(0)
    this.#apply({ type: 'tracking.append', writes: [], bytes: 0 })
    const batch = this.#machine.state.trackingBatches.get(String(this.index))
    assert.ok(batch)
    this.#apply({ type: 'tracking.trim', index: this.index })
    const [problems] = await Promise.all([
      this.#runs.call('apply', [{ ...batch, writes }]),
      this.#machine.flush(this.index, [], false),
    ])
    assert.deepEqual(problems.flat().filter(Boolean), [])
  }
}
