import { formatBytes } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { inheritanceOfPeers, splitUnion } from './gang-outputs.ts'
import { linkBase } from './kernels/cache.ts'
import { StartFailure } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { patiently, provideInputs, provideModels, provideKernels } from './inputs.ts'
import { addWarnings, appendNotes } from '../attempt/notes.ts'
import { writeBaseline } from '../attempt/baseline.ts'
import { sparingCode } from './resume.ts'
import { restoreBuiltFiles } from './built-files.ts'
import { fetchCode, fetchNotebook } from './code.ts'
import { type Inheritance, inheritanceOf, outputMissing, restoreOutputs, withMovedLinks } from './restore.ts'
import { isHopeless } from '../host/cache/fetch-tree.ts'
import { provideData } from './datasets.ts'

/** Milliseconds between reports of a slow download. */
const progressEveryMs = 5000

/**
 * Creates the attempt's directory with its code, inputs, models and the outputs of the attempt before it. Returns the outputs
 * that were restored. Throws StartFailure.
 */
export async function prepareFiles(
  attempt: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<Inheritance['tree'] | undefined> {
  const { id, attempt: number } = attempt.task
  const [newest, fallback] = inheritanceOf(attempt.task)
  const peers = inheritanceOfPeers(attempt, context.cluster.state())
  try {
    return await fill(attempt, newest, peers.newest, context, signal)
  } catch (error) {
    const older = fallback ?? peers.olderSync
    if (!older || !(error instanceof StartFailure) || error.code !== 'output_missing') throw error
    const restored = await fill(attempt, fallback ?? newest, peers.fallback, context, signal)
    const note = `The newest outputs are not available. Restored the sync of ${older.tree.as_of} instead.`
    await appendNotes(context, id, number, [note])
    return restored
  }
}

async function fill(
  attempt: Attempt,
  outputs: Inheritance | undefined,
  ofPeers: readonly Inheritance[],
  context: RunnerContext,
  signal: AbortSignal,
) {
  const { folders, api, timing, cluster, blobs, space, reports } = context
  const directory = await folders.make(attempt.task.id, attempt.task.attempt, api.caFile)
  let reportedAt = performance.now()
  const reportProgress = (progress: () => Message) => {
    if (performance.now() - reportedAt < progressEveryMs) return
    reportedAt = performance.now()
    const reason = { code: 'fetching_files', text: progress() }
    void reports.send({ ...attempt.report('Starting'), reason }, signal).catch(() => undefined)
  }
  const source = {
    cluster,
    blobs,
    space,
    patienceMs: timing.startPatience,
    retryMs: timing.retry,
    transfer: attempt.transfer,
    onProgress: (bytes: number) =>
      reportProgress(() => message('start.fetching_files', { done: formatBytes(bytes) })),
  }
  await fetchCode(attempt.workload, directory.code, source, signal)
  await fetchNotebook(attempt.workload, directory.code, source)
  await restoreBuiltFiles(attempt, context, source, signal)
  const all = await sparingCode(ofPeers.concat(outputs ?? []), attempt, context, signal)
  for (const { tree } of all)
    await context.prefetcher?.join(context.trees.blobsPath(tree), signal, attempt.transfer)
  const { peers, own } = await parts(
    all.slice(0, ofPeers.length),
    all[ofPeers.length],
    attempt,
    context,
    signal,
  )
  const moved = (one: Inheritance) =>
    context.runtime.name === 'process' ? withMovedLinks(one, directory.root, source) : one
  if (peers) await restoreOutputs(moved(peers), directory.root, source, signal)
  if (attempt.savesOutputs || attempt.workload.build) await writeBaseline(directory, signal)
  if (own) await restoreOutputs(moved(own), directory.root, source, signal)
  else await linkBase(attempt, context, source, signal)
  await provideInputs(attempt, context, source, signal)
  await provideModels(attempt, context, source, reportProgress, signal)
  await provideData({ attempt, context, source, signal }, reportProgress)
  await provideKernels(attempt, context, source, reportProgress, signal)
  return own?.tree
}

/** Returns what to restore before the baseline is taken, and what after it. Throws StartFailure. */
async function parts(
  [first, ...others]: readonly Inheritance[],
  own: Inheritance | undefined,
  attempt: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<{ peers?: Inheritance; own: Inheritance | undefined }> {
  if (!first) return { own }
  const split = () => splitUnion([first, ...others], own, context.blobs)
  const { warning, ...found } = await patiently(split, context, signal, isHopeless).catch(
    (error: unknown) => {
      signal.throwIfAborted()
      throw outputMissing(first.attempt, error)
    },
  )
  if (warning) await addWarnings(attempt, context, [warning])
  return found
}
