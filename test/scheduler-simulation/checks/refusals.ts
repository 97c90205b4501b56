import { cluster, GiB, hour, type Replica } from '../../../agent/cluster/testing/replica.ts'
import { plan } from '../../../agent/scheduler/plan.ts'
import { calm } from '../../../agent/scheduler/surroundings.ts'
import { holdsResources } from '../../../contract/index.ts'
import { Rng } from '../../../raft/testing/rng.ts'
import type { Check } from './check.ts'

const steps = 40
const nodes = ['node-1', 'node-2', 'node-3']
const seconds = 1000

/** Submits a single task, a gang or an array, with whole GPUs, a shared GPU or none. */
function submit(replica: Replica, rng: Rng, id: string): void {
  const replicas = rng.pick([1, 1, 1, 2, 3])
  const gpu = rng.pick([0, 0, 1, 1, 2, 4])
  const resources = { cpu: rng.pick([1, 4, 8]), memory: GiB, gpu, disk: rng.pick([0, 0, 30 * GiB]) }
  const need = gpu === 1 && rng.chance(0.3) ? { gpu: { share: 15 * GiB } } : {}
  const indices = Array.from({ length: replicas }, (_, at) => at)
  replica.submit(id, {
    owner: rng.pick(['ana', 'bob', 'eve']),
    priority: rng.pick(['low', 'normal', 'high']),
    roles: { worker: { replicas, resources, ...need, command: ['true'], env: {} } },
    ...(rng.chance(0.2) && { preemptible: true }),
    ...(rng.chance(0.6) && { timeout_seconds: rng.pick([600, 3600, 90_000]) }),
    ...(rng.chance(0.3) && { retries: { limit: 3, backoff_seconds: 10, max_backoff_seconds: 300 } }),
    ...(rng.chance(0.15) && { placement: 'spread' }),
    ...(rng.chance(0.2) && { array: { indices, ...(rng.chance(0.5) && { limit: 2 }) } }),
  })
}

function reserve(replica: Replica, rng: Rng, id: string): void {
  const from = replica.now + rng.pick([10 * seconds, hour])
  const [starts_at = '', ends_at = ''] = [from, from + 5 * hour].map((at) => new Date(at).toISOString())
  const holders = [`user:${rng.pick(['ana', 'bob'])}`]
  const of = { id, name: id, nodes: [rng.pick(nodes)], gpus: rng.pick([null, 1, 2]), holders }
  // An overlapping reservation is rejected.
  replica.refusal({ type: 'reservation.create', ...of, starts_at, ends_at, over_running: true })
}

/** Applies a random user or node action between two planner passes. */
function change(replica: Replica, rng: Rng, id: string): void {
  const live = [...replica.state.tasks.values()].filter(({ state }) => holdsResources(state))
  const kind = rng.float()
  if (kind < 0.5) submit(replica, rng, id)
  else if (kind < 0.62 && live.length)
    replica.report(rng.pick(live).id, 'Succeeded', { finished_at: replica.at, early: true, saving: true })
  else if (kind < 0.8 && live.length)
    replica.report(rng.pick(live).id, rng.pick(['Succeeded', 'Failed']), { finished_at: replica.at })
  else if (kind < 0.85) reserve(replica, rng, id)
  else if (kind < 0.9) replica.do({ type: 'node.cordon', node: rng.pick(nodes), reason: 'to be looked at' })
  else replica.refusal({ type: 'node.uncordon', node: rng.pick(nodes) })
  for (const { id: task } of live)
    if (replica.state.tasks.get(task)?.evict && rng.chance(0.7))
      replica.report(task, 'Stopped', { finished_at: replica.at })
}

/** Runs the planner until it proposes nothing, and returns the number of commands. */
function settle(replica: Replica, rng: Rng): number {
  let found = 0
  for (;;) {
    const { commands } = plan(replica.state, calm(replica.now))
    for (const command of commands) {
      const refusal = replica.refusal(command)
      if (refusal) throw new Error(`${command.type} was refused: ${refusal}`)
    }
    for (const { id, state } of replica.state.tasks.values())
      if (state === 'Starting' && rng.chance(0.9)) replica.report(id, 'Running', { started_at: replica.at })
    if (!commands.length) return found
    found += commands.length
  }
}

function run(seed: number): number {
  const rng = new Rng(seed)
  const replica = cluster([4, 2, 0], { cpu: 16, memory: 64 * GiB, shared: rng.chance(0.3) })
  for (const subject of ['user:ana', 'user:bob'])
    if (rng.chance(0.4))
      replica.do({ type: 'quota.put', subject, change: { guaranteed_gpu: 1 + rng.int(3) } })
  let found = 0
  for (let at = 0; at < steps; at++) {
    replica.now += seconds * rng.pick([1, 5, 30, 600, 1200, 3600])
    change(replica, rng, `w${at}`)
    found += settle(replica, rng)
  }
  return found
}

/** Checks that the state rules accept every command that the planner proposes. */
export const refusals: Check = { name: 'refusals', cases: 'proposals', many: 100_000, few: 500, run }
