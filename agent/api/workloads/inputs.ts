import {
  type Actor,
  type ExperimentSpec,
  failedWith,
  invalidSpecField,
  isFinal,
} from '../../../contract/index.ts'
import type { Input } from '../../../contract/workload/inputs.ts'
import { expiredOf } from '../../state/rules/retention.ts'
import type { State, WorkloadRow } from '../../state/state.ts'
import { locateInput } from '../../store/trees/inputs.ts'
import { experimentsNamed, findExperiment, isOthersName, tasksOf } from '../access/authorize.ts'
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
    const refuse = (message: string) => invalidSpecField(`/inputs/${at}`, message, outputsHint)
    const { row } = await findOutput(deps, actor, input, refuse)
    inputs.push({ ...input, experiment: row.id })
  }
  return { ...spec, inputs }
}

export const outputsHint =
  'A name means your newest experiment with that name. For an earlier one, use its ID from `submarine ps -a`. To list the saved files, run `submarine experiment files ID`.'

type Output = Pick<Input, 'experiment' | 'path'>

/** Finds `EXPERIMENT[/PATH]`. If it does not exist or the actor may not see it, throws the result of `refuse`. */
export async function findOutput(
  deps: ServiceDeps,
  actor: Actor,
  input: Output,
  refuse: (message: string) => Error,
): Promise<NonNullable<Awaited<ReturnType<typeof sourceOf>>>> {
  const { row: newest, state } = await findExperiment(
    deps.cluster,
    actor,
    'artifact:read',
    input.experiment,
    'local',
  ).catch((error: unknown) => {
    const isMissing = failedWith(error, 'not_found')
    throw isMissing ? refuse(`experiment ${input.experiment} not found`) : error
  })
  // Any member can share an experiment with a name that you use, and your job would then load their files.
  if (isOthersName(actor, input.experiment, newest))
    throw refuse(
      newest.handed_over_from
        ? `the experiment ${newest.name} was handed over, so use its ID ${newest.id}`
        : `you have no experiment named ${newest.name}; for that of ${newest.owner}, use its ID ${newest.id}`,
    )
  // The outputs of a sweep are those of its best trial, and a pipeline's are those of its last step.
  const result = newest.flow?.progress.result
  if (result) return findOutput(deps, actor, { ...input, experiment: result }, refuse)
  if (expiredOf(state, newest)?.outputs)
    throw refuse(`the outputs of experiment ${newest.name} (${newest.id}) have expired`)
  const found = await sourceOf(deps, actor, newest, state, input)
  if (found) return found
  const what = input.path === undefined ? 'has no saved outputs' : `has no saved output ${input.path}`
  throw refuse(`experiment ${newest.name} (${newest.id}) ${what}${isFinal(newest.state) ? '' : ' yet'}`)
}

/**
 * Runs from one directory share a name, so the newest is often an evaluation of the training that the user means. If it
 * lacks the path, the experiment of the same name that it read from is used.
 */
async function sourceOf(deps: ServiceDeps, actor: Actor, newest: WorkloadRow, state: State, input: Output) {
  const own = await locateInput(deps.blobs, tasksOf(state, newest), input)
  if (own) return { row: newest, ...own }
  const named = await experimentsNamed(deps.cluster, actor, input.experiment)
  for (const row of named.rows.filter(({ id }) =>
    newest.spec.inputs?.some(({ experiment }) => experiment === id),
  )) {
    const found = await locateInput(deps.blobs, tasksOf(named.state, row), input)
    if (found) return { row, ...found }
  }
  return undefined
}
