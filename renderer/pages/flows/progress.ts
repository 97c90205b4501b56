import type { ExperimentSummary } from '../../../contract/api/objects.ts'
import { t } from '../../messages/flows.ts'

/** Describes how far a pipeline or a sweep is. Returns undefined for other experiments. */
export function progressText({ spec, progress }: ExperimentSummary): string | undefined {
  if (!progress) return undefined
  const { Succeeded = 0, Failed = 0, Stopped = 0 } = progress.counts
  const { interrupted = 0 } = progress
  return spec.type === 'sweep'
    ? t.trialsDone(Succeeded + Failed + Stopped - interrupted, progress.total, interrupted)
    : t.stepsDone(Succeeded, progress.total)
}
