import type { ExperimentSummary } from '../../../contract/objects.ts'
import { isFinal } from '../../../contract/states.ts'
import type { Session } from '../../state/session.svelte.ts'

/** One's own experiments that ended after that time, ms. */
export const endedOf = (
  experiments: readonly ExperimentSummary[],
  session: Pick<Session, 'owns'>,
  since: number,
): ExperimentSummary[] =>
  experiments.filter(
    (one) => isFinal(one.state) && Date.parse(one.finished_at ?? '') > since && session.owns(one),
  )
