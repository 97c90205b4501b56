import { rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { message } from '../../../contract/messages/cluster.ts'
import { notebookFileOf } from '../../../contract/workload/notebook-job.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { WorkloadRow } from '../../state/state.ts'
import type { TreeRef } from '../../store/trees/manifest.ts'
import { BadGitRecord, createRepository } from './git/repository.ts'
import { StartFailure } from '../attempt/runtime.ts'
import { noRoom } from './restore.ts'
import { BadArchive, unpack } from '../host/unpack.ts'
import { type TreeSource, fetchTree, isHopeless, isDiskLow } from '../host/cache/fetch-tree.ts'

export interface CodeSource extends TreeSource {
  readonly cluster: Pick<Cluster, 'state'>
}

/** Downloads the workload's code, which is a tree or a tar file, and adds its `.git`. Throws StartFailure. */
export async function fetchCode(
  workload: WorkloadRow,
  directory: string,
  source: CodeSource,
  signal: AbortSignal,
): Promise<void> {
  const sha256 = workload.spec.code?.upload
  if (sha256 === undefined) return
  const { holders = [], tree } = source.cluster.state().blobs.get(sha256) ?? {}
  try {
    await (tree ? fetchTree : fetchArchive)({ sha256, holders }, directory, source, signal)
    await createRepository(directory, workload.spec.code ?? {}, signal)
  } catch (error) {
    signal.throwIfAborted()
    if (isDiskLow(error)) throw noRoom(null, error)
    const code =
      error instanceof BadArchive || error instanceof BadGitRecord ? 'code_invalid' : 'code_missing'
    throw new StartFailure(code, message(`start.${code}`, { cause: (error as Error).message }), error)
  }
}

/** Writes the stored notebook of a job into its code. Throws StartFailure. */
export async function fetchNotebook(
  { spec }: WorkloadRow,
  directory: string,
  { cluster, blobs }: CodeSource,
): Promise<void> {
  const { notebook = '', notebook_content: sha256 } = spec
  if (!sha256) return
  try {
    const file = path.join(directory, notebookFileOf(notebook))
    // The code may have a symlink of this name.
    await rm(file, { force: true })
    const { body } = await blobs.open(sha256, cluster.state().blobs.get(sha256)?.holders ?? [])
    await writeFile(file, body, { flag: 'wx' })
  } catch (error) {
    throw new StartFailure(
      'code_missing',
      message('start.code_missing', { cause: (error as Error).message }),
      error,
    )
  }
}

async function fetchArchive(
  { sha256, holders }: TreeRef,
  directory: string,
  { blobs, space, patienceMs = 120_000, retryMs = 2000 }: TreeSource,
  signal: AbortSignal,
): Promise<void> {
  for (const deadline = Date.now() + patienceMs; ; await delay(retryMs, undefined, { signal }))
    try {
      if ((await unpack((await blobs.open(sha256, holders)).body, directory, space)) === sha256) return
      throw new Error('the downloaded data does not match the upload')
    } catch (error) {
      if (error instanceof BadArchive || isHopeless(error) || Date.now() > deadline) throw error
    }
}
