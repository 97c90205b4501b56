import { stat } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { failedWith, formatBytes, isWithin, ProblemError } from '../../../contract/index.ts'
import { kernelPath } from '../../../contract/kernels/kernel.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { formatInput, type Input } from '../../../contract/workload/inputs.ts'
import { readFamily } from '../../cluster-interface/recall.ts'
import { kernelTreeOf } from '../../state/images/kernels.ts'
import { readableVersion } from '../../state/resources/models.ts'
import { mayReadOutputs } from '../../state/workloads/resume.ts'
import type { Archived, TaskRow, WorkloadRow } from '../../state/state.ts'
import {
  digestOfInput,
  hasRunAgain,
  type JobFiles,
  locateInput,
  locateInTrials,
  PathConflict,
  readsEveryTrial,
} from '../../store/trees/inputs.ts'
import { TreeView } from '../../store/trees/view.ts'
import { cacheKernel } from './kernels/cache.ts'
import { makeMountPoint } from './mount-points.ts'
import { StartFailure } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import type { TreeSource } from '../host/cache/fetch-tree.ts'
import { addWarnings } from '../attempt/notes.ts'
import { linkTarget } from '../attempt/folders.ts'

/** Caches the inputs of an attempt and records their mounts. Throws StartFailure. */
export async function provideInputs(
  attempt: Attempt,
  context: RunnerContext,
  source: TreeSource,
  signal: AbortSignal,
) {
  for (const input of attempt.workload.spec.inputs ?? [])
    try {
      const found = await patiently(() => readableInput(context, attempt.workload, input), context, signal)
      if (input.digest) await digestOfInput(found, input.digest)
      const hasChanged =
        !input.digest && found.sources.some(({ task }) => hasRunAgain(task, attempt.workload))
      const changed = hasChanged ? [message('input.run_again', { input: formatInput(input) })] : []
      await addWarnings(attempt, context, [...changed, ...(found.warnings ?? [])])
      const target = context.runtime.name !== 'process' ? input.target : linkTarget(input.target)
      await mount(attempt, context, { ...found, target }, source, signal)
    } catch (error) {
      signal.throwIfAborted()
      const text = message('start.input', { input: formatInput(input), cause: (error as Error).message })
      throw new StartFailure('input_missing', text, error)
    }
}

/**
 * Finds an input, if the workload's owner may still read it. A share can end while a job waits or is retried. Throws
 * ProblemError `forbidden` if the files are deleted or unreadable, or like `locateInput`.
 */
export async function readableInput(
  { cluster, blobs }: Pick<RunnerContext, 'cluster' | 'blobs'>,
  { owner }: WorkloadRow,
  input: Input,
): Promise<JobFiles> {
  const job = await jobOf(cluster, input.experiment)
  if (job && !mayReadOutputs(cluster.state(), owner, job.workload))
    throw new ProblemError('forbidden', `${owner} can no longer read the outputs of ${input.experiment}.`)
  const found =
    job && readsEveryTrial(job.workload, input)
      ? await locateInTrials(blobs, await readFamily(cluster, job.workload.id), input)
      : await locateInput(blobs, job?.tasks ?? [], input)
  if (!found) throw new ProblemError('forbidden', 'The experiment or these outputs were deleted.')
  return found
}

/** Like `provideInputs`, for stored models. `reportProgress` receives the progress of a download. */
export async function provideModels(
  attempt: Attempt,
  context: RunnerContext,
  source: TreeSource,
  reportProgress: (progress: () => Message) => void,
  signal: AbortSignal,
) {
  const { owner, spec } = attempt.workload
  for (const { model, target } of spec.models?.filter(({ path }) => !path) ?? [])
    try {
      // Access may have been revoked while the task was pending.
      const { tree } = readableVersion(context.cluster.state(), owner, model) ?? {}
      if (!tree) throw new Error(`The model was deleted, or ${owner} can no longer read it.`)
      const view = await patiently(() => TreeView.open(context.blobs, tree), context, signal)
      const onProgress = (bytes: number) =>
        reportProgress(() => message('start.fetching_model', { model, bytes, total: tree.bytes }))
      const at = context.runtime.name !== 'process' ? target : linkTarget(target)
      await mount(attempt, context, { view, path: '', target: at }, { ...source, onProgress }, signal)
    } catch (error) {
      signal.throwIfAborted()
      const text = message('start.model', { model, cause: (error as Error).message })
      throw new StartFailure('model_missing', text, error)
    }
}

/** Like `provideModels`, for kernels. */
export async function provideKernels(
  attempt: Attempt,
  context: RunnerContext,
  source: TreeSource,
  reportProgress: (progress: () => Message) => void,
  signal: AbortSignal,
) {
  for (const { name, build } of attempt.workload.spec.roles[attempt.task.role]?.kernels ?? []) {
    if (!build) continue
    try {
      const tree = kernelTreeOf(context.cluster.state(), build)
      if (!tree) throw new Error('Its files were lost with their nodes.')
      const onProgress = (bytes: number) =>
        reportProgress(() => message('start.fetching_kernel', { name, done: formatBytes(bytes) }))
      await mountCached(attempt, context, context.trees.kernelPath(build, tree), kernelPath(name), () =>
        cacheKernel({ build, tree }, context, { ...source, onProgress }, signal),
      )
    } catch (error) {
      signal.throwIfAborted()
      throw new StartFailure(
        'kernel_missing',
        message('start.kernel', { build, cause: (error as Error).message }),
        error,
      )
    }
  }
}

/** Caches a part of a tree, and records its mount. `dataset` is the cache key of a dataset. */
export function mount(
  attempt: Attempt,
  context: RunnerContext,
  {
    view,
    path: inside,
    target,
    dataset,
    sources,
  }: Pick<JobFiles, 'view' | 'path'> & Partial<JobFiles> & { target: string; dataset?: string | undefined },
  source: TreeSource,
  signal: AbortSignal,
): Promise<void> {
  const { trees } = context
  const isCopy = context.runtime.name !== 'docker'
  const cached = dataset
    ? trees.datasetPath(dataset, view.tree.sha256, isCopy)
    : trees.pathOf(view, inside, isCopy)
  return mountCached(attempt, context, cached, target, () =>
    trees.fill(view, inside, source, signal, cached, sources?.[0].tree),
  )
}

/** Records the mount of a cache entry, which protects the entry, and then calls `fill`. */
export async function mountCached(
  attempt: Attempt,
  { runtime, folders, prefetcher }: RunnerContext,
  cached: string,
  target: string,
  fill: () => Promise<void>,
): Promise<void> {
  if (runtime.name === 'process' && !isWithin(target, '/code'))
    throw new Error('Without Docker, the target must be a relative path such as "model".')
  const { code, output } = folders.of(attempt.task.id, attempt.task.attempt)
  const others = (attempt.record.inputs ?? []).filter((bind) => bind.target !== target)
  await attempt.save({ inputs: [...others, { source: cached, target, readOnly: true }] })
  await (prefetcher?.use(cached, fill, attempt.transfer) ?? fill())
  const kind = (await stat(cached)).isDirectory() ? 'directory' : 'file'
  await makeMountPoint(
    { codeFolder: code, outputFolder: output },
    target,
    runtime.name !== 'process' ? kind : { linkTo: cached },
  )
}

const isRefusal = (error: unknown): boolean =>
  error instanceof PathConflict || failedWith(error, 'forbidden', 'too_large')

/** Repeats a read while the nodes that store a tree are unreachable, unless `isFinal` is true for its error. */
export async function patiently<T>(
  read: () => Promise<T>,
  { timing }: RunnerContext,
  signal: AbortSignal,
  isFinal = isRefusal,
): Promise<T> {
  for (
    const deadline = performance.now() + timing.startPatience;
    ;
    await delay(timing.retry, undefined, { signal })
  )
    try {
      return await read()
    } catch (error) {
      if (performance.now() > deadline || isFinal(error)) throw error
    }
}

/** Returns a job from the state or the archive, unless it is deleted. */
async function jobOf(cluster: RunnerContext['cluster'], id: string): Promise<Archived | undefined> {
  const { workloads, tasks } = cluster.state()
  const workload = workloads.get(id)
  const job = workload
    ? { workload, tasks: workload.tasks.flatMap((task) => tasks.get(task) ?? []) }
    : (await cluster.archive?.().find('id', id))?.[0]
  return job?.workload.trashed ? undefined : job
}

export async function tasksOf(cluster: RunnerContext['cluster'], id: string): Promise<readonly TaskRow[]> {
  return (await jobOf(cluster, id))?.tasks ?? []
}
