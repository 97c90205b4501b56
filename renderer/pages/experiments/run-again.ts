import type { Experiment } from '../../../contract/api/objects.ts'
import { specToInput } from '../../../contract/workload/spec-to-input.ts'
import { downloadsOf } from '../../api/downloads.ts'
import type { Console } from '../../app/context.ts'
import { href } from '../../app/routes.ts'
import { t } from '../../messages/experiments.ts'

/** Resubmits an experiment with the same spec and name, and opens the new experiment. */
export async function runAgain({ api, notices, router }: Console, { name, spec }: Experiment): Promise<void> {
  try {
    // As in the CLI, the code stays pinned and `localize_artifacts` are fetched again.
    const localize_artifacts = spec.localize_artifacts?.map(({ url, target }) => ({ url, target }))
    const fetched = await downloadsOf(api, { ...spec, localize_artifacts }, {})
    const made = await api.call('experiments.create', { body: { ...specToInput(spec), ...fetched } })
    notices.good(t.submittedAgain(name))
    router.go(href('experiment', { id: made.id }))
  } catch (error) {
    notices.bad(t.notSubmitted(name), error)
  }
}
