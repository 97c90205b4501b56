import { formatDuration } from '../../contract/index.ts'
import { preemptionBounds } from '../cluster/rules/preemption.ts'
import type { State } from '../cluster/state.ts'
import { type ClusterIndex, finish } from './cluster-index.ts'
import type { Gang } from './gang.ts'
import { type Hold, lastingBounds } from './holds.ts'
import { Leavers } from './leavers.ts'
import type { Leaving } from './leaving.ts'
import { QuotaCheck } from './limits.ts'
import { findVictims } from './preemption.ts'
import type { Calendar } from './reservations.ts'
import type { Surroundings } from './surroundings.ts'

interface Asked {
  readonly state: State
  readonly gang: Gang
  readonly holds: readonly Hold[]
  readonly leaving: Leaving
  readonly calendar: Calendar
}

/** Where work will make room for the gang, and only runs for too short a time yet: the search for victims as it will be then. */
export function ofTheSpared(
  index: ClusterIndex,
  surroundings: Surroundings,
  { state, gang, holds, leaving, calendar }: Asked,
): string[] {
  const { now } = surroundings
  const { youngestMs } = preemptionBounds
  const { bounds, boundNow } = lastingBounds(holds, gang.workload, leaving, calendar.boundsFor(gang.workload))
  const victims = finish(
    findVictims({
      context: { ...surroundings, board: index.board }, index, state, gang, leaving, now, bounds, boundNow,
      leavers: new Leavers(index, now + youngestMs + 1),
      useOf: new QuotaCheck(state, now).useOf,
    }), // prettier-ignore
  )
  if (!victims) return []
  const begun = Math.max(...victims.tasks.map((id) => Date.parse(state.tasks.get(id)?.started_at ?? '')))
  const rest = Math.ceil((begun + youngestMs - now) / 1000)
  if (!(rest > 0)) return []
  const who = victims.preemption.reason.code === 'reclaimed' ? 'on borrowed GPUs' : 'of a lower class'
  return [`work ${who} gives way once it has run for 10 minutes, in ${formatDuration(rest)} at the latest`]
}
