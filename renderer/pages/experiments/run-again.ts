import type { Experiment } from '../../../contract/api/objects.ts'
import { rerunInput } from '../../../contract/workload/spec-to-input.ts'
import { downloadsOf } from '../../api/downloads.ts'
import type { Console } from '../../app/context.ts'
import { href } from '../../app/routes.ts'
import { t } from '../../messages/experiments.ts'
import { checkNotHandedOver } from '../../../contract/workload/own-name.ts'

/** Resubmits an experiment with the same spec and name, and opens the new experiment. */
export async function rerun({ api, notices, router }: Console, experiment: Experiment): Promise<void> {
  const { id, name, spec, progress } = experiment
  try {
    checkNotHandedOver(experiment)
    // As in the CLI, the code stays pinned and `localize_artifacts` are fetched again.
    const localize_artifacts = spec.localize_artifacts?.map(({ url, target }) => ({ url, target }))
    const body = progress
      ? await api.call('experiments.document', { params: { experiment: id } })
      : {
          ...rerunInput(spec, experiment.tasks),
          ...(await downloadsOf(api, { ...spec, localize_artifacts }, {})),
        }
    const created = await api.call('experiments.create', { body })
    notices.good(t.submittedAgain(name))
    router.go(href('experiment', { id: created.id }))
  } catch (error) {
    notices.bad(t.notSubmitted(name), error)
  }
}
