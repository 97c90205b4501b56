import type { StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Launch } from '../attempt/runtime.ts'

/** Each report is an entry in the Raft log, so a pull reports only every tenth of its size, or after `slowMs`. */
const steps = 10
const slowMs = 10_000

/** Returns a callback that reports the progress of a pull as a reason. */
export function pullProgressReporter(
  reportReason: (reason: StoredReason) => void,
  now = () => performance.now(),
): NonNullable<Launch['onPull']> {
  let lastReport = { step: -1, bytes: 0, at: 0 }
  return (image, { bytes, total }) => {
    const step = total ? Math.min(steps, Math.floor((bytes / total) * steps)) : 0
    // The total grows as the engine reaches more layers, so the last step can come long before the end.
    if (step <= lastReport.step && (bytes === lastReport.bytes || now() - lastReport.at < slowMs)) return
    lastReport = { step: Math.max(step, lastReport.step), bytes, at: now() }
    reportReason({ code: 'pulling', text: message('start.pulling', { image, bytes, total }) })
  }
}
