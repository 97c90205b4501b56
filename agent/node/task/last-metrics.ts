import { isUse } from '../../../contract/index.ts'
import type { MetricRecord, StreamKey, Streams } from '../../store/store.ts'

/** The maximum number of results per task. It is small, because every list includes them. */
export const mostResults = 12
const longest = 100
/** What the host measures is written between them: an epoch may take hours. */
const tail = 20_000

/** Returns whether a metric was logged by the command and is a number that can be shown as a result. */
export const isResult = (key: string, value: MetricRecord['v']): boolean =>
  typeof value === 'number' && !isUse(key) && key.length <= longest

/** Returns the last value of each metric that the command logged. Only the end of the stream is read. */
export async function lastMetrics(
  key: StreamKey,
  streams: Pick<Streams, 'read'>,
): Promise<Readonly<Record<string, number>> | undefined> {
  const last = new Map<string, number>()
  for await (const { value } of streams.read(key, { from: 0, follow: false, nodes: [], tail })) {
    const { k, v } = value as MetricRecord
    if (isResult(k, v) && (last.has(k) || last.size < mostResults)) last.set(k, v as number)
  }
  return last.size ? Object.fromEntries(last) : undefined
}
