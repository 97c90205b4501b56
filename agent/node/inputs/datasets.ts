import { hash } from 'node:crypto'
import { lstat, rename } from 'node:fs/promises'
import { formatBytes, limits, permits, ProblemError } from '../../../contract/index.ts'
import type { DatasetMount } from '../../../contract/kinds/dataset.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { sourceOf } from '../../sandbox/sources.ts'
import { cacheKeyOf } from '../../state/scheduling/datasets.ts'
import { resourceOf, resourceTarget } from '../../state/core/references.ts'
import type { State } from '../../state/state.ts'
import { readableStorage } from '../../state/storage/storages.ts'
import { uploadedTree } from '../../state/storage/uploads.ts'
import { uidOf, userActorOf } from '../../state/users/user-ids.ts'
import { TreeView } from '../../store/trees/view.ts'
import { StartFailure } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { mount, mountCached, patiently } from './inputs.ts'
import { secretReader } from './secrets/opened.ts'
import { localizedName } from '../../sandbox/protocol.ts'
import { timeLimited } from '../../time/time-limit.ts'
import { allowWrites } from '../host/cache/cache-entries.ts'
import type { TreeSource } from '../host/cache/fetch-tree.ts'

interface Step {
  readonly attempt: Attempt
  readonly context: RunnerContext
  readonly source: TreeSource
  readonly signal: AbortSignal
}

/** Caches the datasets and `localize_artifacts` of an attempt, and records their mounts. Throws StartFailure. */
export async function provideData(
  step: Step,
  reportProgress: (progress: () => Message) => void,
): Promise<void> {
  const { datasets = [], localize_artifacts = [] } = step.attempt.workload.spec
  for (const one of [...datasets, ...localize_artifacts]) {
    const name = 'dataset' in one ? one.dataset : one.url
    const onProgress = (bytes: number) =>
      reportProgress(() => message('start.fetching_data', { name, done: formatBytes(bytes) }))
    const reporting = { ...step, source: { ...step.source, onProgress } }
    try {
      if ('dataset' in one) await provideDataset(reporting, one)
      else await mountUpload(reporting, one, localizedName)
    } catch (error) {
      step.signal.throwIfAborted()
      const cause = (error as Error).message + (error instanceof ProblemError ? ` ${error.hint}` : '')
      throw new StartFailure('dataset_failed', message('start.data', { name, cause }), error)
    }
  }
}

/** Throws unless the user may read the dataset. */
export function checkDataset(state: State, owner: string, dataset: DatasetMount): void {
  const row = resourceOf(state, 'dataset', dataset.dataset.replace(/@.*/, ''))
  const actor = userActorOf(state, owner)
  // Access may have been revoked while the task was pending.
  if (!row || !actor || !permits(actor, 'dataset:read', resourceTarget(row)))
    throw new Error(`The dataset was deleted, or ${owner} can no longer read it.`)
}

async function provideDataset(step: Step, dataset: DatasetMount): Promise<void> {
  checkDataset(step.context.cluster.state(), step.attempt.workload.owner, dataset)
  if (dataset.upload) await mountUpload(step, dataset, '', cacheKeyOf(dataset))
  else if (dataset.url) await mountRemote(step, dataset, dataset.url)
}

async function mountUpload(
  { attempt, context, source, signal }: Step,
  { upload = '', target }: Pick<DatasetMount, 'upload' | 'target'>,
  path: string,
  dataset?: string,
) {
  const view = await patiently(
    () => TreeView.open(context.blobs, uploadedTree(context.cluster.state(), upload)),
    context,
    signal,
  )
  await mount(attempt, context, { view, path, target, dataset }, source, signal)
}

async function mountRemote({ attempt, context, source, signal }: Step, dataset: DatasetMount, url: string) {
  const isCopy = context.runtime.name !== 'docker'
  const { entry, fill } = await scanDataset(attempt, context, { ...dataset, url }, { isCopy, signal })
  await mountCached(attempt, context, entry, dataset.target, () => fill(source))
}

/**
 * Returns the cache entry and the size in bytes of a dataset on a storage, and a function that downloads it.
 * Every start lists the data, so that a change or a revoked key takes effect. A storage may let a user list files that
 * they cannot read, so a copy is shared only by those with the same credentials.
 */
export async function scanDataset(
  attempt: Pick<Attempt, 'task' | 'workload'>,
  context: Pick<RunnerContext, 'cluster' | 'secretFor' | 'sandbox' | 'trees' | 'space'>,
  dataset: DatasetMount & { url: string },
  { isCopy, signal }: { isCopy: boolean; signal: AbortSignal },
) {
  const { sandbox, trees, space } = context
  if (!sandbox) throw new Error('A dataset on a storage needs a node with Docker.')
  const reader = secretReader(attempt, context)
  const storage = dataset.storage ? readableStorage(reader.state, reader.user, dataset.storage) : undefined
  const source = await sourceOf(reader, dataset.url, storage)
  const user = { uid: uidOf(reader.state, reader.user), groups: [] }
  const { digest, bytes } = await sandbox.run(
    { operation: 'scan', input: { source }, user },
    { signal: limited(signal, 0), take: (found) => found },
  )
  const entry = trees.datasetPath(
    cacheKeyOf(dataset),
    hash('sha256', JSON.stringify([source, digest])),
    isCopy,
  )
  const download = async (destination: string, { onProgress, transfer }: TreeSource) => {
    await trees.evict(bytes)
    space.check(1, bytes)
    const input = { source, maxBytes: bytes || limits.fetchBytes, maxFiles: limits.datasetFiles }
    transfer?.begin('fetching', () => bytes)
    const onBytes = (done: number) => {
      transfer?.add(done - transfer.bytes)
      onProgress?.(done)
    }
    await sandbox.run(
      { operation: 'download', input, user },
      {
        signal: limited(signal, bytes),
        onBytes,
        async take(copied, content) {
          transfer?.end()
          // Docker would follow a symlink.
          if (copied.digest !== digest || !(await lstat(content)).isDirectory())
            throw new Error('The files changed during the download. Try again when they are complete.')
          await rename(content, destination)
          // An agent without root does not own these files.
          if (!isCopy) await allowWrites(destination).catch(() => undefined)
        },
      },
    )
  }
  const origin = `dataset:${dataset.dataset.replace(/@.*/, '')}`
  const fill = (from: TreeSource) => trees.produce(entry, (to) => download(to, from), signal, origin)
  return { entry, bytes, fill }
}

/** The task holds its GPUs meanwhile, so a server gets an hour, and a second more for each MB. */
const limited = (signal: AbortSignal, bytes: number): AbortSignal =>
  timeLimited(signal, Math.min(3600_000 + Math.ceil(bytes / 1000), 2 ** 31 - 1))
