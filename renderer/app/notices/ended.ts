import type { ExperimentSummary } from '../../../contract/api/objects.ts'
import { isFinal } from '../../../contract/workload/states.ts'
import type { Login } from '../../state/login.svelte.ts'

/** Returns the user's own top-level experiments that finished after `since` (ms since the epoch). */
export const finishedSince = (
  experiments: readonly ExperimentSummary[],
  login: Pick<Login, 'owns'>,
  since: number,
): ExperimentSummary[] =>
  experiments.filter(
    (one) =>
      !one.parent && isFinal(one.state) && Date.parse(one.finished_at ?? '') > since && login.owns(one),
  )
