import type {
  Affinity,
  Architecture,
  Constraint,
  GpuNeed,
  LossPolicy,
  PriorityClass,
  Resources,
  RestartPolicy,
  Retries,
  RunState,
  Visibility,
  WorkloadKind,
} from '../../../contract/index.ts'
import { volumeUses } from '../../../contract/kinds/volume.ts'
import { derived } from '../core/derived.ts'
import { pathConstraint, pathKeysOf, storageKey } from '../scheduling/host-paths.ts'
import { sharingOf } from '../resources/visibility.ts'
import { forTeamVolumes, isPinned, volumeConstraint, type VolumeRow, volumesOf } from '../volumes/queries.ts'
import type { WorkloadRow, QueueRow, State, TaskRow } from '../state.ts'
import { cacheAffinities } from '../scheduling/datasets.ts'
import { codeConstraints } from '../scheduling/gpu-code.ts'
import { cudaConstraints } from '../images/image-cuda.ts'

/** The image and resources of each task of a role. */
export interface WorkloadRole {
  readonly image?: string | undefined
  readonly image_digest?: string | undefined
  readonly image_arch?: readonly Architecture[] | undefined
  readonly resources: Resources
  readonly gpu?: GpuNeed | undefined
}

/** A workload with all defaults filled in. The planner and the rules use only this view. */
export interface Workload {
  readonly id: string
  readonly kind: WorkloadKind
  readonly name: string
  readonly owner: string
  /** The team that its spec names. Only this one gives access, for example to a reservation. */
  readonly team: string | null
  /** The team whose quota, fair share and usage it counts against. */
  readonly quota_team: string | null
  readonly visibility: Visibility
  /** Its compute cluster, unless it runs on our own nodes. */
  readonly cluster?: string | undefined
  readonly queue: string
  readonly priority: PriorityClass
  readonly preemptible: boolean
  readonly created_at: string
  /** The time that decides its queue position. */
  readonly queued_at: string
  readonly state: RunState
  readonly stop_requested: boolean
  /** The time limit of each attempt, or null if there is none. */
  readonly limit_seconds: number | null
  readonly grace_seconds: number
  /** How long its servers may wait for open connections before the grace period begins. */
  readonly drain_seconds: number
  readonly placement: 'pack' | 'spread'
  readonly even: boolean
  /** Includes the constraints of the workload's queue. */
  readonly constraints: readonly Constraint[]
  readonly affinities: readonly Affinity[]
  readonly loss_policy: LossPolicy
  /** A limit of Infinity means unlimited retries. */
  readonly retries: Retries
  readonly restart: RestartPolicy
  readonly interactive?: boolean | undefined
  /** The maximum number of array tasks that run at once, or null if the tasks form one gang. */
  readonly array_limit: number | null
  readonly roles: Readonly<Record<string, WorkloadRole>>
  /** Digest of the uploaded file with its code. */
  readonly code: string | null
  /** The workload's node-local volumes, largest first. They restrict all of its tasks to one node. */
  readonly volumes?: readonly {
    readonly id: string
    readonly node: string | null
    readonly isPinned: boolean
  }[]
  /** Ids of its tasks, in rank order. */
  readonly tasks: readonly string[]
}

/** The queue of workloads that name none. It always exists. */
export const defaultQueue = 'default'
const noQueue: Omit<QueueRow, 'name' | 'resource_version'> = {
  priority: 'normal',
  max_priority: 'high',
  max_runtime_seconds: null,
  default_runtime_seconds: null,
  constraints: [],
  open: true,
}

/** Returns a queue by name. A queue without a row has the default settings. */
export function queueOf(state: Pick<State, 'queues'>, name: string): Omit<QueueRow, 'resource_version'> {
  return state.queues.get(name) ?? { name, ...noQueue }
}

/** Returns the team that a workload counts against: the one that it names, or else its owner's. */
export const quotaTeamOf = ({ spec, quota_team }: Pick<WorkloadRow, 'spec' | 'quota_team'>): string | null =>
  spec.team ?? quota_team ?? null

/** Every workload, finished ones too. */
export function workloads(state: State): Workload[] {
  return [...state.workloads.values()].map((row) => fromRow(state, row))
}

export function workloadOf(state: State, id: string): Workload | undefined {
  const row = state.workloads.get(id)
  return row && fromRow(state, row)
}

const known = derived<
  WorkloadRow,
  { queues: State['queues']; resources?: State['resources']; made: Workload }
>()
function fromRow(state: State, row: WorkloadRow): Workload {
  const { queues, resources } = state
  const before = known.get(row)
  if (before?.queues === queues && (before.resources ?? resources) === resources) return before.made
  const volumes = volumesOf(state, row).map((use) => use.row)
  const made = withVolumes(make(state, row), volumes)
  known.set(row, { queues, made, ...(volumeUses(row.spec).length ? { resources } : {}) })
  return made
}

function withVolumes(workload: Workload, all: readonly VolumeRow[]): Workload {
  if (!all.length) return workload
  const roots = new Set(all.flatMap(({ status }) => status.shared_root ?? []))
  const constraints = [...workload.constraints, ...[...roots].map(storageKey).map(pathConstraint)]
  const rows = all.filter(({ status }) => !status.shared_root)
  if (!rows.length) return { ...workload, constraints }
  const pins = rows.filter(({ status }) => isPinned(status)).map(volumeConstraint)
  const needs = rows.some(({ spec }) => spec.team_writable) ? [forTeamVolumes] : []
  const volumes = rows
    .toSorted((a, b) => b.status.bytes - a.status.bytes)
    .map(({ id, status }) => ({ id, node: status.node, isPinned: isPinned(status) }))
  return { ...workload, volumes, constraints: [...constraints, ...pins, ...needs] }
}

/** Whether a workload is not in the queue yet, because it waits for a build or for other jobs. */
export const isHeldBack = (row: WorkloadRow | undefined): boolean => !!row?.awaits || !!row?.awaits_jobs

/** Returns the time limit of each task in seconds, or null if there is none. */
export const limitOf = (state: State, row: WorkloadRow): number | null => fromRow(state, row).limit_seconds

const noRetries: Retries = { limit: 0, backoff_seconds: 0, max_backoff_seconds: 0 }
const untilStopped: Retries = { limit: Infinity, backoff_seconds: 10, max_backoff_seconds: 300 }

function make(state: State, row: WorkloadRow): Workload {
  const { spec } = row
  const queue = queueOf(state, spec.queue ?? defaultQueue)
  const { restart = 'never' } = spec
  const retries = spec.retries ?? (restart === 'never' ? noRetries : untilStopped)
  const priority = spec.priority ?? queue.priority
  return {
    id: row.id,
    kind: row.kind,
    name: row.name,
    owner: row.owner,
    team: spec.team ?? null,
    quota_team: quotaTeamOf(row),
    visibility: sharingOf(row).visibility,
    cluster: spec.cluster,
    queue: queue.name,
    priority,
    preemptible: spec.preemptible ?? priority === 'low',
    created_at: row.created_at,
    queued_at: row.queued_at ?? row.created_at,
    state: row.state,
    stop_requested: row.stop_requested,
    limit_seconds: spec.timeout_seconds ?? row.usual_limit_seconds ?? null,
    grace_seconds: spec.grace_seconds ?? row.default_grace_seconds ?? 10,
    drain_seconds: Math.max(0, ...Object.values(spec.roles).map(({ server }) => server?.drain_seconds ?? 0)),
    placement: spec.placement ?? 'pack',
    even: spec.even ?? false,
    constraints: [
      // The doctor also tests the nodes that the default queue excludes.
      ...(row.kind === 'check' ? [] : queue.constraints),
      ...(spec.constraints ?? []),
      ...impliedBy(spec),
      ...cudaConstraints(Object.values(spec.roles)),
      // The row changes when its builds have ended, so a cached result is never older than they are.
      ...(row.awaits ? [] : codeConstraints(state, spec)),
      ...pathKeysOf(row).map(pathConstraint),
    ],
    affinities: [...(spec.affinities ?? []), ...cacheAffinities(spec)],
    loss_policy: lossPolicyOf(spec, retries),
    retries,
    restart,
    interactive: spec.interactive,
    array_limit: spec.array ? (spec.array.limit ?? spec.array.indices.length) : null,
    roles: spec.roles,
    code: spec.code?.upload ?? null,
    tasks: row.tasks,
  }
}

/** A remote task outlives its supervisor, so it has no lease. */
function lossPolicyOf({ cluster, loss_policy }: WorkloadRow['spec'], retries: Retries): LossPolicy {
  if (cluster) return { kind: 'hold' }
  return loss_policy ?? (retries.limit > 0 ? { kind: 'lease', seconds: 600 } : { kind: 'hold' })
}

const forTickets: Constraint = { attribute: 'kerberos', operator: 'exists', values: [] }

/** Returns the node constraints that other fields of a spec imply. */
const impliedBy = ({ secrets }: WorkloadRow['spec']): Constraint[] =>
  secrets?.some(({ ticket }) => ticket) ? [forTickets] : []

/** Groups tasks into gangs, which start together or not at all. Each task of an array is its own gang. */
export function gangsOf(workload: Workload, tasks: readonly TaskRow[]): TaskRow[][] {
  return workload.array_limit === null ? [[...tasks]] : tasks.map((task) => [task])
}
