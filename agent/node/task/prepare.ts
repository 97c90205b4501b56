import { setTimeout as delay } from 'node:timers/promises'
import { ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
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

/** Downloads and unpacks the workload's code. Throws StartFailure if that is not possible. */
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
      throw new Error('the downloaded data does not match the upload')
    } catch (error) {
      signal.throwIfAborted()
      if (isDiskLow(error)) throw noRoom(null, error)
      if (error instanceof BadArchive)
        throw new StartFailure('code_invalid', message('start.code_invalid', { cause: error.message }), error)
      if ((error instanceof ProblemError && error.code === 'not_found') || Date.now() > deadline)
        throw new StartFailure(
          'code_missing',
          message('start.code_missing', { cause: (error as Error).message }),
          error,
        )
    }
    await delay(retryMs, undefined, { signal })
  }
}

export const isDiskLow = (error: unknown): error is ProblemError =>
  error instanceof ProblemError && error.code === 'disk_low'

/**
 * Returns the failure for a disk that is too full for the output of an earlier `attempt`, or for the code if it is
 * null.
 */
export const noRoom = (attempt: number | null, cause: ProblemError): StartFailure =>
  new StartFailure(cause.code, message('start.disk_low', { attempt, cause: cause.message }), cause)
