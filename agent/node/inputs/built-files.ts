import { message } from '../../../contract/messages/cluster.ts'
import { kernelTreeOf } from '../../state/images/kernels.ts'
import { TreeView } from '../../store/trees/view.ts'
import { StartFailure } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { noRoom } from './restore.ts'
import { type TreeSource, fetchTree, isDiskLow } from '../host/cache/fetch-tree.ts'

/**
 * Adds the files to /code that the project's editable install wrote there, such as compiled extensions and a generated
 * version. Throws StartFailure.
 */
export async function restoreBuiltFiles(
  { workload: { spec }, task }: Attempt,
  { cluster, blobs, folders }: RunnerContext,
  source: TreeSource,
  signal: AbortSignal,
): Promise<void> {
  const { build = '' } = spec.roles[task.role]?.kernels?.find(({ files }) => files) ?? {}
  const tree = kernelTreeOf(cluster.state(), build)
  if (!tree) return
  const entries = async function* () {
    for await (const { entry } of (await TreeView.open(blobs, tree)).list('code'))
      yield { ...entry, path: entry.path.slice('code/'.length) }
  }
  try {
    await fetchTree({ ...tree, entries }, folders.of(task.id, task.attempt).code, source, signal)
  } catch (error) {
    signal.throwIfAborted()
    if (isDiskLow(error)) throw noRoom(null, error)
    throw new StartFailure(
      'kernel_missing',
      message('start.kernel', { build, cause: (error as Error).message }),
      error,
    )
  }
}
