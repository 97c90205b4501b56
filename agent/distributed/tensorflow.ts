import { formatAddress } from '../net/host-port.ts'
import type { Framework } from './framework.ts'

/** Sets TF_CONFIG (https://www.tensorflow.org/guide/distributed_training#TF_CONFIG). */
export const tensorflow: Framework = {
  setUp({ members, self }) {
    const cluster: Record<string, string[]> = {}
    // The evaluator only reads checkpoints, and is not part of the training cluster.
    for (const { role, address, port } of members)
      if (role !== 'evaluator') (cluster[role] ??= []).push(formatAddress(address, port))
    return { env: { TF_CONFIG: JSON.stringify({ cluster, task: { type: self.role, index: self.index } }) } }
  },
  decisive(tasks) {
    const chief = tasks.filter(({ role }) => role === 'chief' || role === 'master')
    return chief.length ? chief : tasks.filter(({ role }) => role === 'worker')
  },
}
