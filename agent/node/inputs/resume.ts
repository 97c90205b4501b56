import { sameMessage } from '../../../contract/messages/catalog.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import { type Clashes, clashNotes, findClashes, lookupIn } from '../../store/trees/clashes.ts'
import { readManifest } from '../../store/trees/manifest.ts'
import { listTree } from '../../store/trees/walk.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { appendNotes } from '../attempt/notes.ts'
import { StartFailure } from '../attempt/runtime.ts'
import { patiently } from './inputs.ts'
import type { Inheritance } from './restore.ts'

/**
 * Returns the outputs to restore, without the files of a resumed job that would replace the new code, and reports all
 * clashes. Call it while the attempt's directory has only the code. Throws StartFailure.
 */
export async function sparingCode(
  all: readonly Inheritance[],
  attempt: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<readonly Inheritance[]> {
  const id = attempt.workload.spec.resume
  if (!id || all.every((one) => one.attempt > 0)) return all
  const found = new Map<Inheritance, Clashes>()
  try {
    for (const one of all.filter((each) => each.attempt === 0))
      found.set(one, await patiently(() => clashesWith(one, attempt, context, signal), context, signal))
  } catch (error) {
    signal.throwIfAborted()
    const text = message('resume.failed', { id, cause: (error as Error).message })
    throw new StartFailure('output_missing', text, error)
  }
  await report([...found.values()], attempt, context, signal)
  return all.map((one) => ({
    ...one,
    tree: { ...one.tree, without: found.get(one)?.upload.map((path) => `code/${path}`) },
  }))
}

/** The directory is listed, because it can also hold an archive's files, a stored notebook and built files. */
async function clashesWith(
  { tree }: Inheritance,
  { task, workload }: Attempt,
  { blobs, cluster, folders }: RunnerContext,
  signal: AbortSignal,
): Promise<Clashes> {
  const state = cluster.state()
  const earlier = lookupIn(blobs, state, workload.resumed_upload)
  const code = listTree(folders.of(task.id, task.attempt).code, { signal })
  return findClashes(
    code,
    readManifest(blobs, tree),
    earlier,
    lookupIn(blobs, state, workload.spec.code?.upload),
  )
}

async function report(
  clashes: readonly Clashes[],
  { task, workload: { id, spec } }: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<void> {
  const { cluster, node, log } = context
  const known = () => cluster.state().workloads.get(id)?.resume_notes ?? []
  const notes = clashNotes(clashes).filter((note) => !known().some((one) => sameMessage(one, note)))
  const propose = () => cluster.propose({ type: 'workload.resume_notes', id, notes }, { kind: 'node', node })
  if (notes.length)
    await patiently(propose, context, signal).catch((err: unknown) =>
      log.warn({ err, task: task.id }, 'failed to record the warnings of a resumed job'),
    )
  const lines = new Set([...known(), ...notes].map((note) => render(note)))
  await appendNotes(context, task.id, task.attempt, [
    `Resuming from the outputs of ${spec.resume}.`,
    ...lines,
  ])
}
