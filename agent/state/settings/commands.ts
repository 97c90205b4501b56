import type { ContainerPolicy } from '../../../contract/index.ts'
import type { PublicAccessFields } from './rows.ts'

/** Commands that change the cluster's settings. */
export type PolicyCommand =
  /** Sets the container policy, which controls host access by containers. */
  | { type: 'policy.set'; policy: ContainerPolicy }
  /** Limits background transfers, in bytes per second. */
  | { type: 'bandwidth.set'; background: number | null }
  /** Sets the maximum number of voters. */
  | { type: 'cluster.voters'; most: number }
  /** Stores a cluster setting, or removes it if there is no value. It needs state level 4. */
  | { type: 'cluster.configure'; name: string; value?: unknown }
  | { type: 'publicAccess.update'; change: Partial<PublicAccessFields> }
