import { setTimeout as delay } from 'node:timers/promises'
import { ProblemError } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import type { WorkloadRow } from '../../state/state.ts'
import type { Blobs, Space } from '../../store/store.ts'
import { StartFailure } from '../runtime.ts'
import { BadArchive, unpack } from './unpack.ts'

export interface CodeSource {
  readonly cluster: Pick<Cluster, 'state'>
  readonly blobs: Pick<Blobs, 'open'>
  readonly space: Pick<Space, 'check'>
  /** How long a holder of the code may be unreachable, ms. */
  readonly patienceMs?: number
  readonly retryMs?: number
}

/** Bring the workload's code into the folder. Throws StartFailure when it cannot be had. */
export async function fetchCode(
  workload: WorkloadRow,
  folder: string,
  { cluster, blobs, space, patienceMs = 120_000, retryMs = 2000 }: CodeSource,
  signal: AbortSignal,
): Promise<void> {
  const sha256 = workload.spec.code?.upload
  if (sha256 === undefined) return
  for (const deadline = Date.now() + patienceMs; ;) {
    signal.throwIfAborted()
    try {
      const { body } = await blobs.open(sha256, cluster.state().blobs.get(sha256)?.holders ?? [])
      const read = await unpack(body, folder, space)
      if (read === sha256) return
      throw new Error('what arrived is not what was uploaded')
    } catch (error) {
      signal.throwIfAborted()
      if (isDiskLow(error)) throw noRoom('Its code', error)
      if (error instanceof BadArchive)
        throw new StartFailure(
          'code_invalid',
          `The uploaded code cannot be unpacked: ${error.message}. Upload it again as a plain or gzip tar file.`,
          error,
        )
      if ((error instanceof ProblemError && error.code === 'not_found') || Date.now() > deadline)
        throw new StartFailure(
          'code_missing',
          `The uploaded code could not be fetched: ${(error as Error).message}. Submit the experiment again when the nodes that hold it are back.`,
          error,
        )
    }
    await delay(retryMs, undefined, { signal })
  }
}

export const isDiskLow = (error: unknown): error is ProblemError =>
  error instanceof ProblemError && error.code === 'disk_low'

/** What had been written is removed, so that those who run here keep their room. */
export const noRoom = (what: string, cause: ProblemError): StartFailure =>
  new StartFailure(
    cause.code,
    `${what} would fill the disk of this node: ${cause.message}. Upload only what the task reads, free space there, or let it run on another node.`,
    cause,
  )
