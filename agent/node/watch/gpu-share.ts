// The frameworks' limits apply to each process, and other programs have none, so the node also measures each share.
import { setTimeout as delay } from 'node:timers/promises'
import { message } from '../../../contract/messages/cluster.ts'
import { holdsCompute, occupantsOf } from '../../state/scheduling/allocations.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { gpusOf } from '../attempt/gpu-errors.ts'
import { addWarnings, reportAgain } from '../attempt/notes.ts'
import type { Found } from '../attempt/runtime.ts'

/** A task on a shared GPU. Both sizes are in bytes. */
export interface Sharer {
  readonly id: string
  readonly share: number
  readonly used: number
}

/** A CUDA context can be this much larger than its allowance, through no fault of the program. */
const toleranceBytes = 256 * 1024 ** 2
/** Seconds. The other tasks lack their memory until this one has ended. */
const graceSeconds = 5

/**
 * Returns whether a task is within its share, beyond it in memory that is promised to nobody, or takes another task's
 * share. The unpromised memory goes to the smallest excesses first.
 */
export function judgeShare(
  own: Sharer,
  all: readonly Sharer[],
  total: number,
): 'within' | 'beyond' | 'takes' {
  const excessOf = ({ share, used }: Sharer) => Math.max(0, used - share)
  const excess = excessOf(own)
  if (excess <= toleranceBytes) return 'within'
  const isServedFirst = (one: Sharer) =>
    excessOf(one) < excess || (excessOf(one) === excess && one.id <= own.id)
  const needed = all.reduce((sum, one) => sum + one.share + (isServedFirst(one) ? excessOf(one) : 0), 0)
  const isOtherShort = all.some(({ share, used }) => used < share)
  return needed > total && isOtherShort ? 'takes' : 'beyond'
}

/** Warns a task that exceeds its share of a GPU, and stops it if two readings in a row show that it takes another's. */
export async function watchGpuShare(
  attempt: Attempt,
  found: Found,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<void> {
  const { cluster, node, runtime, timing, gpuUse, log } = context
  const { id, gpu, gpus } = attempt.task
  const [uuid] = gpus
  if (!gpu?.share || !uuid) return
  let reading: unknown
  let hasTaken = false
  for (; ; await delay(timing.gpuShare, undefined, { signal })) {
    const processes = gpuUse?.(uuid)?.processes
    const total = gpusOf(cluster.state(), attempt.task).gpus?.[0]?.memory
    if (!processes || processes === reading || !total) continue
    reading = processes
    const usedBy = (task: string) =>
      processes.reduce((sum, one) => sum + (one.task === task ? (one.memory ?? 0) : 0), 0)
    const all = occupantsOf(cluster.state(), node)
      .filter((task) => holdsCompute(task) && task.gpus.includes(uuid))
      .map((task) => ({ id: task.id, share: task.gpu?.share ?? 0, used: usedBy(task.id) }))
    const sizes = { share: gpu.share, used: usedBy(id) }
    const verdict = judgeShare({ id, ...sizes }, all, total)
    const takes = verdict === 'takes' && !!attempt.record.isShareLimit
    if (takes && hasTaken) {
      log.warn({ task: id, ...sizes }, "stopping a task that takes another task's share of a GPU")
      const text = message('gpu_use.share_taken', sizes)
      await attempt.remember({ violation: { code: 'gpu_share_exceeded', text } })
      return runtime.stop(found, graceSeconds)
    }
    hasTaken = takes
    const isWarned = attempt.record.warnings?.some(({ key }) => key === 'gpu_use.share_exceeded')
    if (verdict === 'within' || isWarned) continue
    await addWarnings(attempt, context, [message('gpu_use.share_exceeded', sizes)])
    reportAgain(attempt, found, context, signal).catch(() => undefined)
  }
}
