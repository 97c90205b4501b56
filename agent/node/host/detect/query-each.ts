import { busKey, type Found } from './reading.ts'
import { failureOf } from '../tool.ts'

/**
 * Queries GPUs one by one, because a single failed GPU can break the query for all. The result does not depend on the
 * wording or exit code of the failures. `ids` are bus IDs or indexes, in the driver's order.
 */
export async function queryEach(
  ids: readonly string[],
  query: (id: string) => Promise<Found | undefined>,
): Promise<Found> {
  const lost = new Map<string, string>()
  let timedOut = false
  const results = await Promise.all(
    ids.map((id) =>
      query(id).catch((error: Error) => {
        if (failureOf(error).killed) timedOut = true
        else lost.set(busKey(id), error.message)
        return undefined
      }),
    ),
  )
  return {
    readings: results.flatMap(
      (found, index) => found?.readings.map((one) => ({ ...one, gpu: { ...one.gpu, index } })) ?? [],
    ),
    lost: new Map([...lost, ...results.flatMap((found) => [...(found?.lost ?? [])])]),
    warnings: results.flatMap((found) => found?.warnings ?? []),
    attached: ids.length,
    timedOut,
  }
}

/** Recovers the output of a tool that exited with an error, such as a corrupt infoROM, if it matches `complete`. */
export const outputIf =
  (complete: RegExp) =>
  (error: unknown): string => {
    const { stdout = '' } = failureOf(error)
    if (complete.test(stdout)) return stdout
    throw error
  }

export const indexes = (length: number): string[] => Array.from({ length }, (_, index) => String(index))
