import path from 'node:path'
import { setInterval as every } from 'node:timers/promises'
import { parsePathKey, pathKeysOf, storageKey } from '../../state/scheduling/host-paths.ts'
import { period } from '../../time/time-scale.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { appendNotes } from '../attempt/notes.ts'

/** Writes to a running task's log when a file system that it mounts stops or resumes responding, until `signal` aborts. */
export async function noteOutages(
  { task, workload, record }: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<void> {
  const keys = new Set([
    ...pathKeysOf(workload),
    ...(record.volumes ?? []).map(({ source }) => storageKey(path.dirname(source))),
  ])
  if (!keys.size) return
  const down = new Set<string>()
  for await (const _ of every(period(5000), undefined, { signal }))
    for (const key of keys) {
      const status = context.cluster.state().nodes.get(context.node)?.paths?.[key]
      const note = (text: string) =>
        appendNotes(context, task.id, task.attempt, [`The file system of ${parsePathKey(key).path} ${text}`])
      if (status === 'found' && down.delete(key)) await note('responds again.')
      if (status !== 'unresponsive' || down.has(key)) continue
      down.add(key)
      await note('is not responding. The task waits when it uses files there.')
    }
}
