import { holdsResources, isFinal, runStates } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { add, nothing } from '../state/scheduling/capacity.ts'
import type { State } from '../state/state.ts'
import { queueOf, type Workload, workloads } from '../state/workloads/queries.ts'
import { replicaFamily } from './endpoints.ts'
import { type Family, gauge, type Labels } from './family.ts'
import type { Replication } from '../../contract/cluster/data.ts'
import { isSuspended } from '../state/tasks/suspended.ts'
import { allocatedPart } from '../state/scheduling/allocations.ts'

const lives = ['ready', 'suspect', 'unreachable', 'unknown'] as const

/** Returns cluster-wide metrics. Only the leader reports them, so that a sum over all agents counts them once. */
export function clusterFamilies(cluster: Cluster, now: number): Family[] {
  if (!cluster.status().isLeader) return []
  const state = cluster.state()
  return [
    ...queueFamilies(state, now),
    ...nodeFamilies(cluster, state),
    ...capacityFamilies(state),
    replicaFamily(state),
    count('users', 'Accounts.', state.users.size),
    count(
      'backup_failed',
      '1 if the last scheduled backup failed, or is more than a day late.',
      Number(hasBackupFailed(state, now)),
    ),
  ]
}

const count = (name: string, help: string, value: number) => gauge(`submarine_cluster_${name}`, help, value)

function hasBackupFailed({ backups }: State, now: number): boolean {
  return backups.some(
    ({ cron, error, next_run }) => !!cron && (!!error || now - Date.parse(next_run ?? '') > 86_400_000),
  )
}

function queueFamilies(state: State, now: number): Family[] {
  const all = workloads(state)
  const tasks = new Map<string, number>()
  for (const task of state.tasks.values()) tasks.set(task.state, (tasks.get(task.state) ?? 0) + 1)
  return [
    gauge(
      'submarine_cluster_workloads',
      'Number of workloads by state, queue and priority. Includes only the latest few thousand finished workloads.',
      countWorkloads(state, all),
    ),
    gauge(
      'submarine_cluster_tasks',
      'Number of tasks by state. Includes only the latest few thousand finished tasks.',
      runStates.map((each) => ({ labels: { state: each }, value: tasks.get(each) ?? 0 })),
    ),
    gauge(
      'submarine_cluster_oldest_wait_seconds',
      'Wait time of the oldest pending workload in each queue, or 0 if none is pending.',
      oldestWaits(state, all, now),
    ),
  ]
}

const queuesOf = (state: State) => [...new Set(['default', ...state.queues.keys()])]

/** Reports zeros too, so that a series has no gaps. */
function countWorkloads(state: State, all: readonly Workload[]): { labels: Labels; value: number }[] {
  const counts = new Map<string, { labels: Labels; value: number }>()
  const at = (run: string, queue: string, priority: string) => {
    const key = `${run}/${queue}/${priority}`
    const known = counts.get(key) ?? { labels: { state: run, queue, priority }, value: 0 }
    counts.set(key, known)
    return known
  }
  for (const queue of queuesOf(state))
    for (const run of runStates) at(run, queue, queueOf(state, queue).priority)
  for (const workload of all) at(workload.state, workload.queue, workload.priority).value++
  return [...counts.values()]
}

function oldestWaits(
  state: State,
  all: readonly Workload[],
  now: number,
): { labels: Labels; value: number }[] {
  const since = new Map<string, number>(queuesOf(state).map((queue) => [queue, now]))
  for (const workload of all)
    if (
      !isFinal(workload.state) &&
      !holdsResources(workload.state) &&
      !state.workloads.get(workload.id)?.awaits_jobs
    )
      since.set(workload.queue, Math.min(since.get(workload.queue) ?? now, waitsSince(state, workload)))
  return [...since].map(([queue, at]) => ({ labels: { queue }, value: Math.max(0, now - at) / 1000 }))
}

/** A workload that has run before is pending only since its last attempt ended. */
function waitsSince(state: State, { queued_at, tasks }: Workload): number {
  const ends = tasks.map((id) => state.tasks.get(id)?.past?.at(-1)?.finished_at ?? queued_at)
  return Math.max(Date.parse(queued_at), ...ends.map((end) => Date.parse(end)))
}

function nodeFamilies(cluster: Cluster, state: State): Family[] {
  const table = cluster.peers.liveness()
  const rows = [...state.nodes.values()]
  const lifeOf = (node: string) => table.get(node)?.liveness ?? 'unknown'
  const each = (name: string, help: string, value: (row: (typeof rows)[number]) => number | null) =>
    gauge(
      `submarine_cluster_node_${name}`,
      help,
      rows.map((row) => ({ labels: { node: row.id, name: row.name }, value: value(row) })),
    )
  const isVoter = (member: number) => cluster.status().voters.includes(member)
  return [
    gauge(
      'submarine_cluster_nodes',
      'Number of nodes by liveness, as seen by the leader.',
      lives.map((life) => ({
        labels: { liveness: life },
        value: rows.filter(({ id }) => lifeOf(id) === life).length,
      })),
    ),
    each('ready', 'Whether the node is responding to the leader.', ({ id }) =>
      lifeOf(id) === 'ready' ? 1 : 0,
    ),
    each('silent_seconds', 'Time since the leader last heard from the node.', ({ id }) =>
      seconds(table.get(id)?.silent_ms),
    ),
    each('cordoned', 'Whether the node is cordoned.', ({ cordon }) => (cordon ? 1 : 0)),
    each('draining', 'Whether the node is draining.', ({ cordon }) => (cordon?.drain ? 1 : 0)),
    each('voter', 'Whether the node is a Raft voter.', ({ member }) => (isVoter(member) ? 1 : 0)),
    each('state_differs', 'Whether the node’s replica of the state has diverged.', (row) =>
      row.state_differs ? 1 : 0,
    ),
  ]
}

const seconds = (ms: number | null | undefined) => (typeof ms === 'number' ? ms / 1000 : null)

function capacityFamilies(state: State): Family[] {
  const total = [...state.nodes.values()].reduce((sum, row) => add(sum, row.allocatable ?? nothing), nothing)
  const held = [...state.tasks.values()]
    .filter((task) => holdsResources(task.state) && !task.saving && task.runtime !== 'remote')
    .reduce((sum, task) => add(sum, allocatedPart(task).resources), nothing)
  return [
    count(
      'suspended_tasks',
      'Tasks that have released their GPU and retain their memory.',
      state.tasks.count(isSuspended),
    ),
    count('allocatable_gpus', 'Allocatable GPUs on all nodes.', total.gpu),
    count('allocated_gpus', 'GPUs allocated to tasks.', held.gpu),
    count('allocatable_cpu_cores', 'Allocatable CPUs on all nodes.', total.cpu),
    count('allocated_cpu_cores', 'CPUs allocated to tasks.', held.cpu),
    count('allocatable_memory_bytes', 'Allocatable memory on all nodes.', total.memory),
    count('allocated_memory_bytes', 'Memory allocated to tasks.', held.memory),
  ]
}

export function dataFamilies(status: Replication | undefined): Family[] {
  return (['items', 'bytes'] as const).map((unit) =>
    gauge(
      `submarine_cluster_data_at_risk_${unit}`,
      `Stored data in ${unit} that has too few usable replicas (under_replicated) or none (unavailable).`,
      (['under_replicated', 'unavailable'] as const).map((state) => ({
        labels: { state },
        value: status?.[state][unit],
      })),
    ),
  )
}
