import type { Gpu, StoredReason } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import type { CommandOf } from '../../../state/commands.ts'
import type { State, TaskRow } from '../../../state/state.ts'
import { endsTasks } from './nvidia-health.ts'
import { nameOf } from '../../../state/nodes/devices.ts'
import { holdsCompute } from '../../../state/scheduling/allocations.ts'

type Evict = CommandOf<'workload.evict'>

/** Returns the devices on which tasks cannot continue: those with a fatal fault, and those that disappeared. */
export function brokenDevices(
  now: readonly Gpu[],
  before: readonly Gpu[],
  answered: (vendor: Gpu['vendor']) => boolean,
): Gpu[] {
  const known = new Set(now.map(({ uuid }) => uuid))
  const gone = before.filter((gpu) => !known.has(gpu.uuid) && answered(gpu.vendor))
  return [
    ...now.filter((gpu) => gpu.fault && endsTasks(gpu.fault)),
    ...gone.map(({ fault: _, ...gpu }) => gpu),
  ]
}

/** Returns evictions for the tasks on broken devices. Their retry policies decide what happens next. */
export function evictionsFor(state: Pick<State, 'tasks'>, node: string, broken: readonly Gpu[]): Evict[] {
  if (!broken.length) return []
  const byUuid = new Map(broken.map((gpu) => [gpu.uuid, gpu]))
  const evictions: Evict[] = []
  for (const task of state.tasks.values()) {
    if (task.node !== node || !holdsCompute(task) || failsAlready(task)) continue
    const gpu = task.gpus.map((uuid) => byUuid.get(uuid)).find((one) => one !== undefined)
    if (gpu) evictions.push(evictionOf(task, gpu))
  }
  return evictions
}

/** Whether the task is already being evicted for a failure, its own or one in its gang. */
const failsAlready = ({ evict }: TaskRow) => evict?.then === 'fail' || evict?.cause === 'retry'

function evictionOf(task: TaskRow, gpu: Gpu): Evict {
  const reason: StoredReason = {
    code: 'device_lost',
    text: message('gpu.failed', { gpu: nameOf(gpu), cause: gpu.fault?.text ?? message('gpu.lost', {}) }),
  }
  return {
    type: 'workload.evict',
    id: task.workload,
    tasks: [task.id],
    eviction: { cause: 'device_lost', reason, then: 'fail' },
  }
}
