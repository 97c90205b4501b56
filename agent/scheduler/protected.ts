import { formatDuration } from '../../contract/index.ts'
import { preemptionBounds } from '../state/rules/preemption.ts'
import { subjectsOf } from '../state/rules/billing.ts'
import type { State } from '../state/state.ts'
import { type ClusterIndex, finish } from './cluster-index.ts'
import type { Gang } from './gang.ts'
import { lastingBounds } from './holds.ts'
import type { Hold } from './hold.ts'
import { VictimIndex } from './victims.ts'
import type { Leaving } from './leaving.ts'
import { QuotaCheck } from './limits.ts'
import { findVictims, type Victims, type Wanting } from './preemption.ts'
import type { Calendar } from './reservations.ts'
import type { Surroundings } from './surroundings.ts'

interface Asked {
  readonly state: State
  readonly gang: Gang
  readonly holds: readonly Hold[]
  readonly leaving: Leaving
  readonly calendar: Calendar
}

/** Why work that could make room for the gang does not: it runs for too short a time yet, or a guarantee shields it. */
export function protectedWorkloadHints(
  index: ClusterIndex,
  surroundings: Surroundings,
  asked: Asked,
): string[] {
  const { state, gang } = asked
  const { now } = surroundings
  const { useOf } = new QuotaCheck(state, now)
  const victims = laterVictims(index, surroundings, asked, useOf)
  if (!victims) {
    const own = subjectsOf(gang.workload)
    const rich = (subject: string) =>
      own.includes(subject) ? useOf(subject) : { ...useOf(subject), gpu: Infinity }
    return state.quotas.size && laterVictims(index, surroundings, asked, rich) ? [shielded] : []
  }
  const begun = Math.max(...victims.tasks.map((id) => Date.parse(state.tasks.get(id)?.started_at ?? '')))
  const rest = Math.ceil((begun + preemptionBounds.youngestMs - now) / 1000)
  if (!(rest > 0)) return []
  const who = victims.preemption.reason.code === 'reclaimed' ? 'on borrowed GPUs' : 'of a lower class'
  return [`work ${who} gives way once it has run for 10 minutes, in ${formatDuration(rest)} at the latest`]
}

const shielded =
  'smaller guarantees for others: work that could give way stays, since without it its owner or team would have fewer GPUs than they are guaranteed'

/** The search for victims as it will be when all that runs now has run long enough. */
function laterVictims(
  index: ClusterIndex,
  surroundings: Surroundings,
  { state, gang, holds, leaving, calendar }: Asked,
  useOf: Wanting['useOf'],
): Victims | undefined {
  const { now } = surroundings
  const { bounds, boundNow } = lastingBounds(holds, gang.workload, leaving, calendar.boundsFor(gang.workload))
  const leavers = new VictimIndex(index, now + preemptionBounds.youngestMs + 1)
  const context = { ...surroundings, board: index.board }
  return finish(findVictims({ context, index, state, gang, leaving, now, bounds, boundNow, leavers, useOf }))
}
