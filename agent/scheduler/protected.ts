import { message } from '../../contract/messages/cluster.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import { preemptionBounds } from '../state/scheduling/preemption.ts'
import { subjectsOf } from '../state/quotas/billing.ts'
import type { State } from '../state/state.ts'
import { type ClusterIndex, finish } from './cluster-index.ts'
import type { Gang } from './gang.ts'
import { lastingBounds } from './holds.ts'
import type { Hold } from './hold.ts'
import { VictimIndex } from './victims.ts'
import type { Leaving } from './leaving.ts'
import { QuotaCheck } from './limits.ts'
import { findVictims, type Victims, type PreemptionRequest } from './preemption.ts'
import type { Calendar } from './reservations.ts'
import type { Surroundings } from './surroundings.ts'

interface ProtectionInput {
  readonly state: State
  readonly gang: Gang
  readonly holds: readonly Hold[]
  readonly leaving: Leaving
  readonly calendar: Calendar
}

/** Explains why possible victims are not preempted: they started too recently, or a guarantee protects them. */
export function protectedWorkloadHints(
  index: ClusterIndex,
  surroundings: Surroundings,
  request: ProtectionInput,
): Message[] {
  const { state, gang } = request
  const { now } = surroundings
  const { useOf } = new QuotaCheck(state, now)
  const victims = laterVictims(index, surroundings, request, useOf)
  if (!victims) {
    const own = subjectsOf(gang.workload)
    const rich = (subject: string) =>
      own.includes(subject) ? useOf(subject) : { ...useOf(subject), gpu: Infinity }
    return state.quotas.size && laterVictims(index, surroundings, request, rich)
      ? [message('help.guarantees')]
      : []
  }
  const begun = Math.max(...victims.tasks.map((id) => Date.parse(state.tasks.get(id)?.started_at ?? '')))
  const rest = Math.ceil((begun + preemptionBounds.youngestMs - now) / 1000)
  if (!(rest > 0)) return []
  const borrowed = victims.preemption.reason.code === 'reclaimed'
  return [message('help.preemption', { borrowed, seconds: rest })]
}

/** The search for victims as it will be when all that runs now has run long enough. */
function laterVictims(
  index: ClusterIndex,
  surroundings: Surroundings,
  { state, gang, holds, leaving, calendar }: ProtectionInput,
  useOf: PreemptionRequest['useOf'],
): Victims | undefined {
  const { now } = surroundings
  const { bounds, boundNow } = lastingBounds(holds, gang.workload, leaving, calendar.boundsFor(gang.workload))
  const victimIndex = new VictimIndex(index, now + preemptionBounds.youngestMs + 1)
  const context = { ...surroundings, view: index.view }
  return finish(
    findVictims({ context, index, state, gang, leaving, now, bounds, boundNow, victimIndex, useOf }),
  )
}
