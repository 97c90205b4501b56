import type { StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Launch } from '../runtime.ts'

/** The maximum number of progress reports per image pull in the Raft log. Heartbeats carry live progress. */
const steps = 10

/** Returns a callback that reports the progress of a pull as a reason: at the start, and every 10%. */
export function pullProgressReporter(tell: (reason: StoredReason) => void): NonNullable<Launch['onPull']> {
  let told = -1
  return (image, { bytes, total }) => {
    const step = total ? Math.min(steps, Math.floor((bytes / total) * steps)) : 0
    if (step <= told) return
    told = step
    tell({ code: 'pulling', text: message('start.pulling', { image, bytes, total }) })
  }
}
