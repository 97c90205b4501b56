import { formatConstraint, holdsResources, isFinal, ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf, Placement } from '../commands.ts'
import type { NodeRow, TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { gangsOf, isHeldBack, type Workload, workloadOf } from '../workloads/queries.ts'
import { asked, devicesFor, type Free, freeOf, lacking, without } from './capacity.ts'
import { tasksFor, waits } from '../tasks/gangs.ts'
import { meets, usableGpu } from './constraints.ts'
import { holdsCompute, occupantsOf, tasksOn } from './allocations.ts'
import { leftBesideNominations } from './nominations.ts'
import { checkQuota, reservedOn } from './admission.ts'
import { waivesLease } from '../tasks/leases.ts'
import { leasePort } from '../tasks/ports.ts'
import { wholeGpus } from '../quotas/prices.ts'
import { noteOverdueStart } from '../quotas/fair-share.ts'
import { failGang } from '../workloads/status.ts'
import { attachVolumes } from '../volumes/volume-use.ts'
import { checkRemotePlacement } from '../tasks/remote.ts'
import { addsToBacklog, backloggedNodes } from '../tasks/saving.ts'
import { checkPlanned } from './queue-position.ts'
import { recordWaits } from './waiting-time.ts'
import { unhealthyText } from '../nodes/node-health.ts'
import { nextAttempt, pendingPart } from '../tasks/suspended.ts'
import { beginResuming } from '../tasks/suspension.ts'

/** Places whole gangs, or nothing. Throws ProblemError if any task does not fit or breaks a rule. */
export function place(tx: Transaction, { id, placements, edits }: CommandOf<'workload.place'>): void {
  const row = tx.getOrThrow('workloads', id, 'workload')
  const workload = workloadOf(tx.state, id)
  if (!workload || isHeldBack(row) || workload.stop_requested || isFinal(workload.state))
    throw new ProblemError('conflict', `${id} is not pending.`)
  checkPlanned(row, edits)
  const placed = new Map(placements.map((placement) => [placement.task, placement]))
  const tasks = namedTasks(tx, workload, placed)
  if (!placements.length || placed.size !== placements.length || tasks.length !== placed.size)
    throw new ProblemError('conflict', `A placement must name pending tasks of ${id}, each once.`)
  checkArrayLimit(tx, workload, tasks.length)
  checkQuota(tx, workload, tasks)
  if (workload.cluster) checkRemotePlacement(tx, workload, placements)
  else checkBacklog(tx, workload, placements)
  const starting = tasks.filter(({ suspension }) => !suspension)
  recordWaits(tx, workload, starting)
  const reserved = reservedOn(tx, workload)
  // Use the state from before the placement. The placement's own tasks are counted separately.
  const { state } = tx
  const occupants = (node: string) => occupantsOf(state, node)
  const free = freeFor(tx, workload, occupants)
  const leased: number[] = []
  for (const task of tasks) {
    const placement = placed.get(task.id)
    if (!placement) continue
    const node = tx.getOrThrow('nodes', placement.node, 'node')
    if (!workload.cluster) {
      checkNode(node, placement)
      checkConstraints(workload, task, node, placement.gpus)
      reserved(node, occupants(node.id), placement.gpus)
      free.set(node, take(task, node, placement, free.get(node)))
    }
    if (task.suspension) {
      beginResuming(tx, task.id, placement.overdue)
      continue
    }
    const taken = () => new Set([...leased, ...tasksOn(state, node.id).map(({ port }) => port)])
    const port = task.rank === undefined ? undefined : leasePort(task, taken())
    if (port) leased.push(port)
    start(tx, port ? { ...task, port } : task, placement, node.name)
  }
  if (starting.length) attachVolumes(tx, row, placements)
  if (placements.some(({ overdue }) => overdue)) noteOverdueStart(tx, row)
  tx.put('workloads', id, {
    ...tx.getOrThrow('workloads', id, 'workload'),
    reason: null,
    ...(row.nominated ? { nominated: null } : {}),
  })
  failGang(tx, id)
}

/** Returns the tasks to place. Throws unless each gang is complete and none of its tasks is still running. */
function namedTasks(tx: Transaction, workload: Workload, placed: ReadonlyMap<string, Placement>): TaskRow[] {
  const named: TaskRow[] = []
  for (const gang of gangsOf(workload, tasksFor(tx, workload).map(pendingPart))) {
    const waiting = gang.filter(waits)
    if (!waiting.some((task) => placed.has(task.id))) continue
    if (!waiting.every((task) => placed.has(task.id)))
      throw new ProblemError(
        'conflict',
        `A placement must name each of the ${waiting.length} pending tasks of ${workload.id} once.`,
      )
    const still = gang.find((task) => holdsResources(task.state))
    if (still) throw new ProblemError('conflict', `${still.id} of the same gang is still running.`)
    const early = waiting.find((task) => (task.not_before ?? '') > tx.at)
    if (early)
      throw new ProblemError('conflict', `${early.id} cannot be retried before ${early.not_before ?? ''}.`)
    named.push(...waiting)
  }
  return named
}

function checkArrayLimit(tx: Transaction, workload: Workload, more: number): void {
  if (workload.array_limit === null) return
  const running = tasksFor(tx, workload).filter(holdsCompute).length
  if (running + more > workload.array_limit)
    throw new ProblemError(
      'conflict',
      `${workload.id} may run ${workload.array_limit} tasks at once, and ${running} are already running.`,
    )
}

function checkBacklog(tx: Transaction, { kind, owner }: Workload, placements: readonly Placement[]): void {
  const full = addsToBacklog(kind) ? backloggedNodes(tx.state).get(owner) : undefined
  const refused = placements.find(({ node }) => full?.includes(node))
  if (refused)
    throw new ProblemError('conflict', `${refused.node} is still saving too many earlier jobs of ${owner}.`)
}

function checkNode(node: NodeRow, { runtime }: Placement): void {
  if (node.cordon) throw new ProblemError('conflict', `Node ${node.name} is cordoned.`)
  if (unhealthyText(node)) throw new ProblemError('conflict', `Node ${node.name} is unhealthy.`)
  if (!node.inventory?.runtimes.includes(runtime))
    throw new ProblemError('conflict', `Node ${node.name} has no ${runtime} runtime.`)
}

/** Throws ProblemError `conflict` if the node or its GPUs violate a constraint of the spec or queue. */
function checkConstraints(
  { constraints }: Workload,
  task: TaskRow,
  node: NodeRow,
  gpus: readonly string[],
): void {
  const unmet = constraints.find((constraint) => !meets(node, constraint))
  if (unmet)
    throw new ProblemError(
      'conflict',
      `Node ${node.name} does not meet the constraint ${formatConstraint(unmet)} of ${task.id}.`,
    )
  const known = new Map(node.inventory?.gpus.map((gpu) => [gpu.uuid, gpu]))
  const unfit = gpus.find((uuid) => !usableGpu(known.get(uuid), task.gpu, constraints))
  if (unfit)
    throw new ProblemError(
      'conflict',
      `${unfit} on ${node.name} is not the kind of GPU that ${task.id} requests.`,
    )
}

/** Tracks the capacity that the workload may use on each node. It is computed on first use. */
function freeFor(tx: Transaction, workload: Workload, occupants: (node: string) => readonly TaskRow[]) {
  const beside = leftBesideNominations(tx, workload)
  const known = new Map<string, Free>()
  return {
    get: (node: NodeRow): Free => {
      const before = known.get(node.id)
      if (before) return before
      const on = occupants(node.id)
      return beside(node, on, freeOf(node, on))
    },
    set: (node: NodeRow, free: Free) => known.set(node.id, free),
  }
}

/** Returns the node's free capacity after a placement. Throws if the task does not fit or a device is taken. */
function take(task: TaskRow, node: NodeRow, { attempt, gpus }: Placement, free: Free): Free {
  if (attempt !== nextAttempt(task))
    throw new ProblemError('stale_attempt', `${task.id} is at attempt ${task.attempt}.`)
  if (task.suspension && (node.id !== task.node || gpus.join() !== task.suspension.gpu))
    throw new ProblemError('conflict', `${task.id} can resume only on its own GPU.`)
  const short = lacking(asked(task), free.resources)
  if (short.length)
    throw new ProblemError('conflict', `Insufficient ${short.join(', ')} on ${node.id} for ${task.id}.`)
  const may = devicesFor(node, task, free)
  const unavailable = gpus.filter((uuid) => !may.includes(uuid))
  if (gpus.length !== task.resources.gpu || new Set(gpus).size !== gpus.length || unavailable.length)
    throw new ProblemError(
      'conflict',
      `The GPUs chosen on ${node.id} for ${task.id} are not ${task.resources.gpu} free GPUs of the requested kind.`,
    )
  return without(free, task, gpus)
}

function start(
  tx: Transaction,
  task: TaskRow,
  { attempt, node, runtime, gpus, overdue }: Placement,
  nodeName: string,
): void {
  const isPart = task.gpu?.mig !== undefined || task.gpu?.share !== undefined
  const whole = isPart && { whole_gpus: wholeGpus(tx.state, { ...task, node, gpus }) }
  const lease_waived = waivesLease(tx.state, task)
  tx.put('tasks', task.id, {
    ...task,
    ...whole,
    ...((overdue ?? task.overdue) && { overdue: !!overdue }),
    ...((lease_waived || task.lease_waived) && { lease_waived }),
    ...(task.instance && { instance: null }),
    state: 'Starting',
    reason: null,
    attempt,
    node,
    runtime,
    gpus,
    token_sha256: null,
    boot_id: null,
    exit_code: null,
    started_at: null,
    finished_at: null,
    artifacts: null,
    log: null,
    metrics: null,
    evict: null,
    not_before: null,
    idle_seconds: 0,
    idle_since: null,
    ...(task.server ? { server: null } : {}),
    ...(task.oom_killed ? { oom_killed: false } : {}),
  })
  const { cluster } = tx.getOrThrow('workloads', task.workload, 'workload').spec
  const args = { id: task.id, node: nodeName, attempt }
  tx.event(
    'task.placed',
    { kind: 'task', id: task.id },
    cluster ? message('task.placed_remotely', { ...args, cluster }) : message('task.placed', args),
  )
}
