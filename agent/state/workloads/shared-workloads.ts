// Other users can get the token of some tasks, so these tasks reach less than their owner does.
import { endpointOf } from '../resources/endpoints.ts'
import { hasHadGuests } from './sharing.ts'
import type { ResourceRow, State, WorkloadRow } from '../state.ts'

/** `team` is the team of the workload. */
export interface Confinement {
  readonly team: string | undefined
  /** For a replica that was handed over: its former owner, whose resources it still reaches. */
  readonly author?: string
}

/** Is defined if another user can run code in the workload, through a shell or by updating its endpoint. */
export function confinementOf(state: State, workload: WorkloadRow): Confinement | undefined {
  const { spec, session, replica, runs_as } = workload
  if (runs_as) return { team: runs_as.teams.find((team) => team === spec.team), author: runs_as.name }
  const endpoint = replica && endpointOf(state, replica.endpoint)
  const hasEditors = endpoint?.team ?? endpoint?.sharing.shares.some(({ level }) => level !== 'read')
  const isShared = [spec.team, hasHadGuests(workload), session?.shared, hasEditors].some(Boolean)
  return isShared ? { team: spec.team } : undefined
}

/** Whether a confined task may reach a resource of its owner: its team or everyone must be able to see it. */
export function isWithin(
  confined: Confinement | undefined,
  row: Pick<ResourceRow, 'id' | 'team' | 'sharing'>,
): boolean {
  const { visibility, shares } = row.sharing
  if (!confined || visibility === 'everyone') return true
  const { team, author } = confined
  if (author && row.id.startsWith(`${author}/`)) return true
  if (!team) return false
  return (row.team === team && visibility === 'team') || shares.some((one) => one.with === `team:${team}`)
}
