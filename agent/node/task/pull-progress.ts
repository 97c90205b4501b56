import type { StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Launch } from '../runtime.ts'

/** Each report is an entry in the Raft log, so a pull reports only every tenth of its size, or after `slowMs`. */
const steps = 10
const slowMs = 10_000

/** Returns a callback that reports the progress of a pull as a reason. */
export function pullProgressReporter(
  tell: (reason: StoredReason) => void,
  now = () => performance.now(),
): NonNullable<Launch['onPull']> {
  let told = { step: -1, bytes: 0, at: 0 }
  return (image, { bytes, total }) => {
    const step = total ? Math.min(steps, Math.floor((bytes / total) * steps)) : 0
    // The total grows as the engine reaches more layers, so the last step can come long before the end.
    if (step <= told.step && (bytes === told.bytes || now() - told.at < slowMs)) return
    told = { step: Math.max(step, told.step), bytes, at: now() }
    tell({ code: 'pulling', text: message('start.pulling', { image, bytes, total }) })
  }
}
