import type { Experiment } from '../../../contract/api/objects.ts'
import { specToInput } from '../../../contract/workload/spec-to-input.ts'
import type { Console } from '../../app/context.ts'
import { href } from '../../app/routes.ts'
import { t } from '../../messages/experiments.ts'

/** Resubmits an experiment with the same spec and name, and opens the new experiment. */
export async function runAgain({ api, notices, router }: Console, { name, spec }: Experiment): Promise<void> {
  try {
    const made = await api.call('experiments.create', { body: specToInput(spec) })
    notices.good(t.submittedAgain(name))
    router.go(href('experiment', { id: made.id }))
  } catch (error) {
    notices.bad(t.notSubmitted(name), error)
  }
}
