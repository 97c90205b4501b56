import type { Sharing } from '../../../contract/index.ts'
import type { WorkloadRow } from '../state.ts'

const unshared: Sharing = { visibility: 'private', shares: [] }
const ofTeam: Sharing = { visibility: 'team', shares: [] }

/** Returns the sharing of a workload. By default, it is visible to its team, or private if it has none. */
export function sharingOf({ sharing, spec }: Pick<WorkloadRow, 'sharing' | 'spec'>): Sharing {
  return sharing ?? (spec.team === undefined ? unshared : ofTeam)
}
