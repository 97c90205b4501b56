import { type Actor, type ExperimentSpec, isFinal, ProblemError } from '../../../contract/index.ts'
import type { Input } from '../../../contract/workload/inputs.ts'
import { locateInput } from '../../store/trees/inputs.ts'
import { findExperiment, tasksOf } from '../access/authorize.ts'
import type { ServiceDeps } from '../context.ts'

/** Replaces the experiment names of a spec's inputs by IDs. Throws ProblemError `invalid_spec` for one that the actor cannot read. */
export async function withInputs(
  deps: ServiceDeps,
  actor: Actor,
  spec: ExperimentSpec,
): Promise<ExperimentSpec> {
  if (!spec.inputs) return spec
  await deps.cluster.barrier()
  const inputs: Input[] = []
  for (const [at, input] of spec.inputs.entries()) {
    const refuse = (message: string) =>
      new ProblemError('invalid_spec', undefined, {
        errors: [{ pointer: `/inputs/${at}`, message }],
        hint: 'A name means your newest experiment with that name. For an earlier one, use its ID from `submarine ps -a`. To list the saved files, run `submarine experiment artifacts ID`.',
      })
    const { row, state } = await findExperiment(
      deps.cluster,
      actor,
      'artifact:read',
      input.experiment,
      'local',
    ).catch((error: unknown) => {
      const isMissing = error instanceof ProblemError && error.code === 'not_found'
      throw isMissing ? refuse(`experiment ${input.experiment} not found`) : error
    })
    if (!(await locateInput(deps.blobs, tasksOf(state, row), input))) {
      const what = input.path === undefined ? 'has no saved outputs' : `has no saved output ${input.path}`
      throw refuse(`experiment ${row.name} (${row.id}) ${what}${isFinal(row.state) ? '' : ' yet'}`)
    }
    inputs.push({ ...input, experiment: row.id })
  }
  return { ...spec, inputs }
}
