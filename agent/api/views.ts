import {
  type Event,
  type Experiment,
  holdsResources,
  type Inventory,
  isolationOf,
  type Liveness,
  type Node,
  summarizeTasks,
  type Task,
  type Usage,
  isFinal,
} from '../../contract/index.ts'
import { reasonView, render } from '../../contract/messages/cluster.ts'
import type { Cluster, NodeLiveness } from '../cluster-interface/cluster.ts'
import { withFiles } from '../state/tasks/attempts.ts'
import { deviceFaults } from '../state/nodes/devices.ts'
import { add, nothing } from '../state/scheduling/capacity.ts'
import { occupantsOf } from '../state/scheduling/allocations.ts'
import { currentWarning } from '../state/workloads/limit-warning.ts'
import { expiredOf } from '../state/deletion/retention.ts'
import { workloadVersion } from '../state/workloads/status.ts'
import type { EventRow, NodeRow, State, StoredOutput, TaskRow, WorkloadRow } from '../state/state.ts'
import { sharingOf } from '../state/resources/visibility.ts'
import { limitOf, quotaTeamOf } from '../state/workloads/queries.ts'
import { tasksOf } from './access/authorize.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import { pathFaults } from '../state/scheduling/host-paths.ts'
import { gpuHolder } from './cluster/gpu-holders.ts'
import { networkGaps } from './cluster/network-gaps.ts'
import { isOnStorage } from '../state/storage/output-storage.ts'
import { intactHolders, replicaCount, targetReplicas } from '../state/storage/replication.ts'
import { isSavable, unsavedOf } from '../state/tasks/unsaved.ts'
import { unhealthyText } from '../state/nodes/node-health.ts'
import { isSuspended, shownReason, suspensionOn } from '../state/tasks/suspended.ts'

type LiveNodes = ReadonlyMap<string, NodeLiveness>

/** Returns the API view of a task, without secret and internal fields. */
export function taskView(state: State, row: TaskRow, live?: LiveNodes): Task {
  const cluster = state.workloads.get(row.workload)?.spec.cluster
  const node = row.node === null || cluster ? undefined : state.nodes.get(row.node)
  const nameOf = (id: string | null) => id && (state.nodes.get(id)?.name ?? id)
  const { artifacts = null } = withFiles(row)
  const past = row.past?.filter(({ attempt }) => attempt > 0) ?? []
  const unsaved = unsavedOf(row).map((entry) => ({
    attempt: entry.attempt,
    node_name: nameOf(entry.node) ?? entry.node,
    files: entry.files,
    bytes: entry.bytes,
    savable: isSavable(row, entry),
    in_progress: entry.request?.action ?? null,
    cause: entry.cause ?? null,
  }))
  return {
    id: row.id,
    workload: row.workload,
    role: row.role,
    index: row.index,
    state: row.state,
    reason: reasonView(shownReason(row)),
    attempt: row.attempt,
    node: row.node,
    node_name: nameOf(row.node),
    node_unreachable_since: (holdsResources(row.state) && node?.unreachable_since) || null,
    ...(cluster && { cluster }),
    runtime: row.runtime,
    isolation: row.runtime === 'remote' ? (row.isolation ?? null) : row.runtime && isolationOf(row.runtime),
    resources: row.resources,
    gpus: [...row.gpus],
    image_id: row.image_id ?? null,
    exit_code: row.exit_code,
    ...(row.oom_killed ? { oom_killed: true } : {}),
    started_at: row.started_at,
    finished_at: row.finished_at,
    artifacts: artifacts && {
      files: artifacts.files,
      ...storedOutputView(state, artifacts),
      ...(artifacts.as_of && { saved_at: artifacts.as_of }),
    },
    ...(row.saving && { saving: true }),
    ...(isSuspended(row) && !row.saving && { suspended: true }),
    ...transferOf(row, live),
    ...(row.state === 'Running' && { safe_copy_at: safeCopyOf(state, artifacts)?.as_of ?? null }),
    ...(unsaved.length > 0 && { unsaved }),
    log: row.log && storedOutputView(state, row.log),
    ...(row.results && isFinal(row.state) ? { results: { ...row.results } } : {}),
    ...(row.rank === undefined ? {} : { rank: row.rank }),
    ...(row.array_index === undefined ? {} : { array_index: row.array_index }),
    evict: row.evict ? { ...row.evict, reason: reasonView(row.evict.reason) } : null,
    retried: row.retried ?? 0,
    not_before: row.not_before ?? null,
    idle_since: row.idle_since ?? null,
    past: past.map(({ attempt, node: at, gpus, reason, exit_code, started_at, finished_at }) => ({
      attempt,
      node: at,
      node_name: nameOf(at),
      gpus: [...gpus],
      reason: reasonView(reason),
      exit_code,
      started_at,
      finished_at,
    })),
    resource_version: row.resource_version,
  }
}

function transferOf({ id, node, state, saving }: TaskRow, live?: LiveNodes): Pick<Task, 'transfer'> {
  const { liveness, usage } = live?.get(node ?? '') ?? unknownLiveness
  const found = liveness === 'ready' && usage?.transfers?.find(({ task }) => task === id)
  // A heartbeat can be older than the state.
  if (!found || (found.step === 'fetching' ? state !== 'Starting' : !saving)) return {}
  const { task: _, ...transfer } = found
  return { transfer }
}

/** An unreachable holder counts, because the other copy is what the task would continue from. */
const safeCopyOf = (state: State, outputs: StoredOutput | null) =>
  [outputs, outputs?.previous].find(
    (tree) => tree && (isOnStorage(tree) || intactHolders(state, tree).length >= targetReplicas(state)),
  )

const storedOutputView = (state: State, output: StoredOutput) => ({
  bytes: output.bytes,
  copies: replicaCount(state, output),
  ...(isOnStorage(output) && { on_storage: true }),
})

export function experimentView(state: State, row: WorkloadRow, live?: LiveNodes): Experiment {
  const tasks = tasksOf(state, row)
  const views = tasks.map((task) => taskView(state, task, live))
  const warning = currentWarning(state, row)
  const quotaTeam = quotaTeamOf(row)
  const summary = summarizeTasks(views)
  return {
    id: row.id,
    name: row.name,
    owner: row.owner,
    ...(row.handed_over_from && { handed_over_from: row.handed_over_from }),
    ...(quotaTeam && { quota_team: quotaTeam }),
    description: row.description ?? '',
    tags: row.tags ?? {},
    ...(row.pinned && { pinned: true }),
    ...(expiredOf(state, row) && { expired: expiredOf(state, row) }),
    spec: row.spec,
    ...scriptNotes(row.spec),
    ...(row.model_notes && { model_notes: row.model_notes.map(noteView) }),
    ...(row.resume_notes && { resume_notes: row.resume_notes.map(noteView) }),
    ...warningsOf([row, ...tasks]),
    ...(row.parent && { parent: row.parent }),
    ...(row.flow && { progress: row.flow.progress }),
    state: row.state,
    reason: (summary.suspended && views.find(({ suspended }) => suspended)?.reason) || reasonView(row.reason),
    stop_requested: row.stop_requested,
    created_at: row.created_at,
    started_at: row.started_at,
    finished_at: row.finished_at,
    limit_seconds: tasks.length ? limitOf(state, row) : null,
    ...(warning && { time_limit_at: warning.ends_at }),
    sharing: sharingOf(row),
    ...summary,
    tasks: views,
    resource_version: workloadVersion(row, tasks),
  }
}

export const noteView = (text: Message) => reasonView({ code: text.key, text })

/** The tasks of an array can each have their own variant of a warning. */
const maxWarningsOfKind = 3

/** Returns the warnings of a job and its tasks, each only once. */
function warningsOf(rows: readonly Pick<TaskRow, 'warnings'>[]): Pick<Experiment, 'warnings'> {
  const byKind = Map.groupBy(
    rows.flatMap(({ warnings = [] }) => warnings),
    ({ key }) => key,
  )
  const warnings = [...byKind.values()].flatMap((all) => {
    const distinct = new Map(all.map((one) => [JSON.stringify(one), one]))
    return [...distinct.values()].slice(0, maxWarningsOfKind).map(noteView)
  })
  return warnings.length ? { warnings } : {}
}

/** Returns the notes about the job scripts of a spec. Several roles can run the same script. */
export function scriptNotes({ roles }: Experiment['spec']): Pick<Experiment, 'script_notes'> {
  const notes = Object.values(roles).flatMap(({ job_script }) => job_script?.notes.map(noteView) ?? [])
  return notes.length ? { script_notes: [...new Map(notes.map((one) => [one.message, one])).values()] } : {}
}

const unknownLiveness: NodeLiveness = { liveness: 'unknown', silent_ms: null, usage: null }

export function nodeView(cluster: Cluster, state: State, row: NodeRow): Node {
  const holders = occupantsOf(state, row.id)
  const live = livenessOf(cluster, row.id, state)
  const gaps = networkGaps(state, row, live.usage)
  const unhealthy = unhealthyText(row)
  const suspension = suspensionOn(state, row)
  const faults = [
    ...(unhealthy ? [unhealthy] : []),
    ...deviceFaults(state, row),
    ...pathFaults(row),
    ...(live.usage?.warning_texts ?? []),
  ]
  return {
    id: row.id,
    name: row.name,
    member: row.member,
    address: row.address,
    role: roleOf(cluster, row.member),
    ...(row.tie_breaker && { tie_breaker: true }),
    ...live,
    unreachable_since: row.unreachable_since ?? null,
    joined_at: row.joined_at,
    labels: row.labels ?? {},
    cordon: row.cordon ?? null,
    ...(unhealthy && row.unhealthy && { unhealthy_since: row.unhealthy.since }),
    inventory: row.inventory && inventoryView(row.inventory),
    allocatable: row.allocatable,
    allocated: allocatedBy(holders),
    faults: faults.map((text) => render(text)),
    fault_texts: faults,
    network_gaps: gaps.map((text) => render(text)),
    network_gap_texts: gaps,
    ...(suspension && { suspension: reasonView(suspension) }),
    gpus_pooled: [...row.gpus],
    gpus_held: holders.flatMap((task) =>
      task.gpus.map((uuid) => ({ uuid, task: task.id, holder: gpuHolder(state, task) })),
    ),
    tasks: holders.length,
    workloads: [...new Set(holders.map((task) => task.workload))].sort(),
    state_differs: row.state_differs ? render(row.state_differs) : null,
    resource_version: row.resource_version,
  }
}

/** A GPU that several tasks share counts once. */
function allocatedBy(holders: readonly TaskRow[]): Node['allocated'] {
  const sum = holders.reduce((all, task) => add(all, task.resources), nothing)
  return { ...sum, gpu: new Set(holders.flatMap((task) => task.gpus)).size }
}

export function roleOf(cluster: Cluster, member: number): Node['role'] {
  const { voters, learners } = cluster.status()
  if (voters.includes(member)) return 'voter'
  return learners.includes(member) ? 'learner' : 'joining'
}

/**
 * Returns a node's liveness. The replicated state takes precedence over the leader's table, which reaches other agents
 * a few seconds later, so that all agents agree.
 */
export function livenessOf(
  cluster: Cluster,
  node: string,
  state: Pick<State, 'nodes'> = cluster.state(),
): { liveness: Liveness; silent_ms: number | null; usage: Usage | null } {
  const { liveness, silent_ms, usage, answers } = cluster.peers.liveness().get(node) ?? unknownLiveness
  // Without a leader, this agent probes the others itself.
  const lost = answers === false || (state.nodes.get(node)?.unreachable_since ?? null) !== null
  return { liveness: lost ? 'unreachable' : liveness, silent_ms, usage }
}

export const eventView = ({ allocation: _, ...row }: EventRow): Event => ({
  ...row,
  message: render(row.text),
  reason: reasonView(row.reason),
})

function inventoryView(inventory: Inventory): Inventory {
  if (!inventory.gpus?.some(({ fault }) => fault)) return inventory
  return {
    ...inventory,
    gpus: inventory.gpus.map((gpu) => (gpu.fault ? { ...gpu, fault: reasonView(gpu.fault) } : gpu)),
  }
}
