import { Map as ImmutableMap } from 'immutable'
import {
  type Constraint,
  type WorkloadSpec,
  formatBytes,
  formatConstraint,
  ProblemError,
  type Resources,
} from '../../contract/index.ts'
import { amount, gpuAmount, listed } from '../../contract/messages/format.ts'
import { message, render } from '../../contract/messages/cluster.ts'
import { tried } from '../state/apply.ts'
import { add, lacking, nothing } from '../state/scheduling/capacity.ts'
import { meets } from '../state/scheduling/constraints.ts'
import { nothingUsed } from '../state/scheduling/allocations.ts'
import { askOf, overLimits } from '../state/quotas/quota.ts'
import type { NodeRow, State, TaskRow } from '../state/state.ts'
import { isPathConstraint } from '../state/scheduling/host-paths.ts'
import { isVolumeConstraint } from '../state/volumes/queries.ts'
import { queueOf, type Workload, workloadOf } from '../state/workloads/queries.ts'
import { ClusterIndex } from './cluster-index.ts'
import { runtimeFor, whyNoRuntime } from './fit.ts'
import { type Gang, gangOf, gpusOf, type Part, waitingGangs } from './gang.ts'
import { placeGang } from './place.ts'
import type { Shape } from './shape.ts'
import type { NodeCapacity } from './node-capacity.ts'
import { calm } from './surroundings.ts'
import { reasonsOn } from './pending-reasons.ts'
import { serversOf } from '../state/tasks/servers.ts'

/** Returns the state as it would be after a submission. Throws the ProblemError that would reject it. */
export function withSubmission(
  state: State,
  id: string,
  spec: WorkloadSpec,
  owner: string,
  now: number,
): State {
  return tried(state, { type: 'workload.create', kind: 'experiment', id, spec, owner }, now)
}

/**
 * Throws ProblemError `never_fits` if a spec exceeds a quota by itself or would not fit on empty nodes. The hint
 * suggests the closest request that fits. Nothing is checked until all nodes have reported.
 */
export function checkFeasible(state: State, spec: WorkloadSpec, owner: string, now: number): void {
  const index = emptyNodes(state)
  if (!index) return
  // A host path can appear later, so a missing one is a pending reason and not an error.
  const withJob = withSubmission({ ...state, ...nothingRuns }, 'asked', { ...spec, mounts: [] }, owner, now)
  const pinned = workloadOf(withJob, 'asked')
  // A volume can move later, and its file server can return.
  const workload = pinned && {
    ...pinned,
    constraints: pinned.constraints.filter((one) => !isVolumeConstraint(one) && !isPathConstraint(one)),
  }
  const gang = workload && waitingGangs(workload, [...withJob.tasks.values()], index.shapes)[0]
  if (!gang) return
  checkWithinQuota(state, gang.workload, gang.tasks)
  const { constraints } = queueOf(state, gang.workload.queue)
  for (const part of gang.parts) checkPart(index, gang, part, spec, constraints)
  if (!fits(index, gang)) throw tooMany(index, gang)
}

/** Throws ProblemError `never_fits` if tasks that start together exceed a quota by themselves. */
export function checkWithinQuota(
  state: State,
  workload: Pick<Workload, 'owner' | 'quota_team'>,
  tasks: readonly Pick<TaskRow, 'resources' | 'gpu'>[],
): void {
  const quota = overLimits(state, workload, askOf(state, tasks, true), () => nothingUsed)
  if (quota)
    throw new ProblemError('never_fits', `Unschedulable. ${render(quota.text)}`, {
      hint: 'Request fewer resources, or ask an admin to raise the quota. See `submarine cluster quota list`.',
    })
}

const nothingRuns: Pick<State, 'workloads' | 'tasks'> = {
  workloads: ImmutableMap(),
  tasks: ImmutableMap(),
}

/** Cached while the nodes are unchanged, because building the index is slow on a large cluster. */
const known = new WeakMap<State['nodes'], ClusterIndex>()
const mostShapes = 100

/** Returns an index of the nodes without any tasks, or undefined until all have reported their inventory. */
function emptyNodes(state: State): ClusterIndex | undefined {
  const before = known.get(state.nodes)
  if (before && before.shapes.size <= mostShapes) return before
  // Ignore nodes that became unreachable before their first report.
  const there = serversOf(state).filter((row) => row.inventory || !row.unreachable_since)
  if (!there.size || there.some((row) => !row.inventory || !row.allocatable)) return undefined
  const nodes = there.map(atItsBest)
  const index = ClusterIndex.of({ ...state, ...nothingRuns, nodes })
  index.view.refresh(calm(0))
  known.set(state.nodes, index)
  return index
}

/** Faults that end by themselves, with a reset of the GPU, or with a command on the node. */
const passing: ReadonlySet<string | undefined> = new Set([
  'driver_silent',
  'gpu_needs_reset',
  'gpu_repair_pending',
  'gpu_memory_errors',
  'gpu_failed',
  'gpu_not_attachable',
])

/** Returns the node without its temporary conditions: a cordon, a failed self-test and transient GPU faults. */
export function atItsBest(row: NodeRow): NodeRow {
  const sick = row.inventory?.gpus?.filter((gpu) => passing.has(gpu.fault?.code) && !gpu.mig_mode)
  const gpus = [...new Set([...row.gpus, ...(sick?.map(({ uuid }) => uuid) ?? [])])]
  const allocatable = row.allocatable && { ...row.allocatable, gpu: gpus.length }
  return { ...row, cordon: null, unhealthy: null, gpus, allocatable }
}

const fits = ({ view }: ClusterIndex, gang: Gang): boolean => {
  const takes = placeGang({ ...calm(0), view }, gang)
  for (const take of takes?.toReversed() ?? []) view.giveBack(take)
  return takes !== undefined
}

/** Checks that at least one node could run a task of this part. */
function checkPart(
  index: ClusterIndex,
  gang: Gang,
  part: Part,
  spec: WorkloadSpec,
  ofItsQueue: readonly Constraint[],
): void {
  const { shape, tasks } = part
  const { nodeCaps } = index.view
  if (index.view.capacity(shape).total > 0) return
  const role = tasks[0]?.role ?? ''
  const able = nodeCaps.filter(({ row }) => runtimeFor(row, shape) !== undefined)
  if (shape.interactive && !nodeCaps.some(({ row }) => row.inventory?.runtimes.includes('docker')))
    throw new ProblemError(
      'never_fits',
      'Unschedulable: an interactive experiment runs in a container, but no node has a Docker Engine.',
      { hint: 'Run the command without -it, or ask an admin to start Docker on a node.' },
    )
  if (!able.length && shape.image === undefined)
    throw new ProblemError('invalid_spec', undefined, {
      errors: [
        {
          pointer: isPlain(spec) ? '/environment' : `/roles/${role}/environment`,
          message:
            'no image specified, and there is no default environment; choose an image (`--image`) or an environment (`--environment`)',
        },
      ],
    })
  if (!able.length) throw new ProblemError('never_fits', ...whyNoImage(nodeCaps, shape, role))
  const unmet = shape.constraints.find((one) => !able.some(({ row }) => meets(row, one)))
  if (unmet?.attribute === 'kerberos' && spec.secrets?.some(({ ticket }) => ticket))
    throw new ProblemError(
      'never_fits',
      `Unschedulable: no node can run a task of role ${role}. No node has kinit, which is needed for its Kerberos ticket.`,
      { hint: 'Ask an admin to install the package krb5-user on a node that can reach the realm.' },
    )
  const isOfQueue = (one: Constraint) => ofItsQueue.map(formatConstraint).includes(formatConstraint(one))
  if (unmet)
    throw new ProblemError(
      'never_fits',
      `Unschedulable: no node can run a task of role ${role}. No node meets the constraint ${formatConstraint(unmet)}.`,
      { hint: isOfQueue(unmet) ? ofQueue(gang.workload.queue) : ofConstraints },
    )
  const nearest = closestNode(index, shape, able)
  const reasons = nearest ? reasonsOn(index.view, shape, nearest, true) : []
  const why = `The closest is ${render(message('fit.node', { name: nearest?.row.name ?? '', causes: reasons.map(({ text }) => text) }))}.`
  const lacks = (code: string) => reasons.some((reason) => reason.code === code)
  const hint = lacks('constraint')
    ? ofConstraints
    : (fewerGpus(index, gang, part) ??
      (lacks('no_gpu') ? gpusThere(index, shape) : nearest && allOf(index, shape, nearest)))
  throw new ProblemError(
    'never_fits',
    `Unschedulable: no node can run a task of role ${role}. ${why}`,
    hint ? { hint } : {},
  )
}

const ofConstraints =
  'Change the constraint, or ask an admin to label a node accordingly. `submarine node get NAME` shows the labels.'

const ofQueue = (queue: string) =>
  `Queue ${queue} sets this constraint. Choose another queue, or ask an admin to change it. See \`submarine cluster queue list\`.`

function whyNoImage(
  nodeCaps: readonly NodeCapacity[],
  shape: Shape,
  role: string,
): [string, { hint: string }] {
  const other = nodeCaps.find(({ row }) => runtimeFor(row, { image: shape.image }))
  return other
    ? [
        `Unschedulable: no node can run a task of role ${role}. On ${other.row.name}, ${render(whyNoRuntime(other.row, shape))}.`,
        {
          hint: "Build the image for the nodes' architecture too (`docker buildx build --platform`), and import it.",
        },
      ]
    : [
        `Unschedulable: no node has a Docker Engine to run the image ${shape.image ?? ''} of role ${role}.`,
        {
          hint: 'Ask an admin to start Docker on a node, or run without an image. If the image comes from your default environment, remove that with `submarine environment default --unset`.',
        },
      ]
}

/** Returns the resources that a task of the shape could get on the node if it were empty. */
function mostOn({ view }: ClusterIndex, shape: Shape, nodeCap: NodeCapacity): Resources {
  const { free, held, blocked } = view.devicesFor(shape, nodeCap)
  return { ...(nodeCap.row.allocatable ?? nothing), gpu: free.length + held.length + blocked.length }
}

/** Returns the node that meets the most constraints, and then has the largest part of the requested resources. */
function closestNode(
  index: ClusterIndex,
  shape: Shape,
  nodeCaps: readonly NodeCapacity[],
): NodeCapacity | undefined {
  const requested = { ...shape.resources, gpu: gpusOf(shape) }
  const lack = (nodeCap: NodeCapacity) => {
    const most = mostOn(index, shape, nodeCap)
    const unmet = shape.constraints.filter((one) => !meets(nodeCap.row, one)).length
    return lacking(requested, most).reduce((sum, kind) => sum + 1 - most[kind] / requested[kind], 100 * unmet)
  }
  const gpusOn = (nodeCap: NodeCapacity) => (requested.gpu ? nodeCap.devices.length : 0)
  return nodeCaps
    .map((nodeCap) => ({ nodeCap, lack: lack(nodeCap) }))
    .toSorted(
      (a, b) =>
        a.lack - b.lack || gpusOn(b.nodeCap) - gpusOn(a.nodeCap) || b.nodeCap.memory - a.nodeCap.memory,
    )[0]?.nodeCap
}

function allOf(index: ClusterIndex, shape: Shape, nodeCap: NodeCapacity): string {
  const most = mostOn(index, shape, nodeCap)
  const kinds = (['cpu', 'memory', 'disk', 'gpu'] as const).filter((kind) => shape.resources[kind] > 0)
  return `Request no more per task than ${nodeCap.row.name} has: ${listed(kinds.map((kind) => amount(kind, most[kind])))}.`
}

/** Whether the spec was written without roles, so that its fields are at the top level. */
const isPlain = ({ roles }: WorkloadSpec) => Object.keys(roles).length === 1 && 'worker' in roles

/** Suggests splitting the GPUs over more tasks, or requesting fewer. CPU and memory are scaled to match. */
function fewerGpus(index: ClusterIndex, { workload }: Gang, { shape, tasks }: Part): string | undefined {
  const [task] = tasks
  if (!task) return undefined
  const withGpus = (gpu: number, count: number) => {
    const scale = gpu / Math.max(1, shape.gpu)
    const cpu = Math.max(0.001, Math.round(task.resources.cpu * scale * 1000) / 1000)
    const resources = { ...task.resources, gpu, cpu, memory: Math.ceil(task.resources.memory * scale) }
    const smaller = Array.from({ length: count }, (_, at) => ({ ...task, id: `smaller-${at}`, resources }))
    return fits(index, gangOf({ ...workload }, smaller, index.shapes))
  }
  for (let count = 2; count <= shape.gpu; count++)
    if (shape.gpu % count === 0 && withGpus(shape.gpu / count, count))
      return `The closest request that fits is ${count} tasks with ${gpuAmount(shape.gpu / count, shape.need)} each.`
  for (let gpu = shape.gpu - 1; gpu > 0; gpu--)
    if (withGpus(gpu, 1)) return `The closest request that fits is ${gpuAmount(gpu, shape.need)} in one task.`
  return undefined
}

/** Returns a hint that lists the cluster's GPU models, for a request that no GPU matches. */
function gpusThere({ view }: ClusterIndex, { need }: Shape): string {
  if (need?.share && !view.nodeCaps.some(({ devices }) => devices.some(({ gpu }) => gpu?.shared)))
    return 'No GPU is shared. Request a whole GPU, or ask an admin to start an agent with `--share-gpu`.'
  const models = new Map<string, number>()
  for (const { row } of view.nodeCaps)
    for (const { uuid, model, memory } of row.inventory?.gpus ?? []) {
      if (!row.gpus.includes(uuid)) continue
      const name = `${model} (${memory ? formatBytes(memory) : 'memory unknown'})`
      models.set(name, (models.get(name) ?? 0) + 1)
    }
  if (!models.size) return 'No node has allocatable GPUs. See `submarine node get NAME`.'
  return `Available GPUs: ${[...models].map(([name, count]) => `${count} × ${name}`).join(', ')}.`
}

/** Returns the error for a gang whose tasks do not all fit at once, even on empty nodes. */
function tooMany(index: ClusterIndex, gang: Gang): ProblemError {
  const have = index.view.nodeCaps.reduce((sum, { row }) => add(sum, row.allocatable ?? nothing), nothing)
  const requested = gang.tasks.reduce((sum, task) => add(sum, task.resources), nothing)
  const parts = lacking(requested, have).map(
    (kind) => `${amount(kind, requested[kind])} requested, ${amount(kind, have[kind])} allocatable`,
  )
  const why = parts.length
    ? `the cluster is too small (${parts.join('; ')})`
    : `they do not all fit on ${gang.workload.volumes ? 'one node, as tasks that share a volume must' : 'the current nodes'}`
  let fitCount = gang.tasks.length - 1
  while (fitCount > 0 && !fits(index, gangOf(gang.workload, gang.tasks.slice(0, fitCount), index.shapes)))
    fitCount--
  const hint = fitCount > 0 ? { hint: `At most ${fitCount} of them fit at once.` } : {}
  return new ProblemError(
    'never_fits',
    `Unschedulable: the ${gang.tasks.length} tasks must start together, but ${why}.`,
    hint,
  )
}
