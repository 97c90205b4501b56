import { stat } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { isWithin } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { formatInput, type Input } from '../../../contract/workload/inputs.ts'
import type { TaskRow } from '../../state/state.ts'
import { locateInput } from '../../store/trees/inputs.ts'
import { makeMountPoint } from '../mounts/mount-points.ts'
import { type Bind, StartFailure } from '../runtime.ts'
import type { Attempt } from './attempt.ts'
import type { RunnerContext } from './context.ts'
import type { TreeSource } from './restore.ts'

/** Caches the inputs of an attempt and records their mounts. Throws StartFailure. */
export async function provideInputs(
  attempt: Attempt,
  context: RunnerContext,
  source: TreeSource,
  signal: AbortSignal,
) {
  const { trees, runtime, folders } = context
  const { code, output } = folders.of(attempt.task.id, attempt.task.attempt)
  const binds: Bind[] = []
  for (const input of attempt.workload.spec.inputs ?? [])
    try {
      if (runtime.name !== 'docker' && !isWithin(input.target, '/code'))
        throw new Error('Without Docker, the target must be a relative path such as "model".')
      const { view, path: inside } = await locate(input, context, signal)
      const cached = trees.pathOf(view, inside)
      binds.push({ source: cached, target: input.target, readOnly: true })
      await attempt.save({ inputs: [...binds] })
      await trees.fill(view, inside, source, signal)
      const kind = (await stat(cached)).isDirectory() ? 'directory' : 'file'
      await makeMountPoint(
        { codeFolder: code, outputFolder: output },
        input.target,
        runtime.name === 'docker' ? kind : { linkTo: cached },
      )
    } catch (error) {
      signal.throwIfAborted()
      const text = message('start.input', { input: formatInput(input), cause: (error as Error).message })
      throw new StartFailure('input_missing', text, error)
    }
}

async function locate(input: Input, { cluster, blobs, timing }: RunnerContext, signal: AbortSignal) {
  for (
    const deadline = performance.now() + timing.startPatience;
    ;
    await delay(timing.retry, undefined, { signal })
  ) {
    const found = await locateInput(blobs, await tasksOf(cluster, input.experiment), input).catch(
      (error: unknown) => {
        if (performance.now() > deadline) throw error
        return null
      },
    )
    if (found === undefined) throw new Error('The experiment or these outputs were deleted.')
    if (found) return found
  }
}

async function tasksOf(cluster: RunnerContext['cluster'], id: string): Promise<readonly TaskRow[]> {
  const { workloads, tasks } = cluster.state()
  const live = workloads.get(id)?.tasks.flatMap((task) => tasks.get(task) ?? [])
  return live ?? (await cluster.archive?.().find('id', id))?.[0]?.tasks ?? []
}
