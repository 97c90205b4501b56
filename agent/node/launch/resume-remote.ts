import { timeLimited } from '../../time/time-limit.ts'
import { bootId } from '../host/proc.ts'
import type { Found } from '../attempt/runtime.ts'
import { type Attempt, beganAt } from '../attempt/attempt.ts'
import { writeBaseline } from '../attempt/baseline.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { fetchCode } from '../inputs/code.ts'
import { serversOf } from '../../state/tasks/servers.ts'

/** The helper has the rest of a longer log. */
const maxCopiedBytes = 64 * 1024 ** 2

/** Prepares this node to supervise a remote attempt that runs already, after an adoption or a restart. */
export async function resume(attempt: Attempt, context: RunnerContext, signal: AbortSignal): Promise<Found> {
  const { task, workload, record } = attempt
  // Missing code is no reason to end a running job.
  const warn = (err: unknown) => context.log.warn({ err }, 'failed to fetch the code of an adopted task')
  const startedAt = record.startedAt ?? task.started_at
  if (!record.preparedAt) {
    const directory = await context.folders.make(task.id, task.attempt, undefined)
    // The baseline keeps the uploaded code out of the outputs.
    if (attempt.savesOutputs)
      await fetchCode(workload, directory.code, { ...context, patienceMs: 10_000 }, signal).catch(warn)
    await writeBaseline(directory, signal)
    await Promise.allSettled(
      (['log', 'metrics'] as const).map((kind) => copyStream(attempt, kind, context, signal)),
    )
  }
  await attempt.save({
    bootId: bootId(),
    beganAt: beganAt(startedAt),
    owner: workload.owner,
    preparedAt: record.preparedAt ?? new Date().toISOString(),
  })
  return { task: task.id, attempt: task.attempt, handle: task.id, startedAt, exit: null }
}

/** Continues from another node's replica, which this node's first write would otherwise replace. */
async function copyStream(
  { task }: Attempt,
  kind: 'log' | 'metrics',
  { streams, cluster }: RunnerContext,
  signal: AbortSignal,
) {
  const key = { task: task.id, attempt: task.attempt, kind }
  if (await streams.size(key)) return
  const nodes = [...serversOf(cluster.state()).values()]
    .filter((one) => !one.unreachable_since)
    .map(({ id }) => id)
  const records: object[] = []
  let bytes = 0
  for await (const { value } of streams.read(key, {
    from: 0,
    follow: false,
    nodes,
    signal: timeLimited(signal, 10_000),
  })) {
    if ((bytes += JSON.stringify(value).length) > maxCopiedBytes) break
    records.push(value as object)
  }
  if (records.length) await streams.append(key, records, 1)
}
