import { isFinal, type WorkloadSpec } from '../../../../contract/index.ts'
import { isInActiveFlow } from '../../../state/workloads/flows.ts'
import type { State, WorkloadRow } from '../../../state/state.ts'

/** An active experiment stays, because its tasks have the secrets, volumes and token of its owner. */
export const isMovable = (state: State, row: WorkloadRow): boolean =>
  isFinal(row.state) && !row.trashed && !isInActiveFlow(state, row)

export const withTeam = ({ team: _, ...spec }: WorkloadSpec, team: string | null): WorkloadSpec =>
  team === null ? spec : { ...spec, team }
