import {
  type Actor,
  type ExperimentSpec,
  failedWith,
  invalidSpecField,
  isFinal,
  ProblemError,
} from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Input } from '../../../contract/workload/inputs.ts'
import { readFamily } from '../../cluster-interface/recall.ts'
import { expiredOf } from '../../state/deletion/retention.ts'
import { supportsLevel } from '../../state/nodes/upgrade.ts'
import type { State, WorkloadRow } from '../../state/state.ts'
import {
  digestOfInput,
  type JobFiles,
  locateInput,
  locateInTrials,
  readsEveryTrial,
} from '../../store/trees/inputs.ts'
import { experimentsNamed, findExperiment, isOthersName, tasksOf } from '../access/authorize.ts'
import { checkUnambiguous, type Found } from '../access/namesakes.ts'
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
    const refuse = (why: string) =>
      invalidSpecField(`/inputs/${at}`, why, `${outputsHint} To wait for an active job, add --after.`)
    const job = spec.after && (await findNamed(deps, actor, 'artifact:read', input.experiment, refuse)).row
    if (job && spec.after?.includes(job.id) && !isFinal(job.state))
      inputs.push({ ...input, experiment: job.id, ...(job.id !== input.experiment && { named: job.name }) })
    else inputs.push(await mountable(deps, actor, input, refuse))
  }
  return { ...spec, inputs }
}

/** Resolves the inputs from the jobs in `after`, which have succeeded. Throws ProblemError `conflict` for a missing one. */
export async function finalInputs(
  deps: ServiceDeps,
  actor: Actor,
  { inputs = [], after = [] }: ExperimentSpec,
): Promise<Input[]> {
  const final: Input[] = []
  for (const { named, ...input } of inputs) {
    const { experiment: id, path = 'files' } = input
    // The readers of the waiting job may not know the other job's name.
    const refuse = () =>
      new ProblemError('conflict', `${id} has saved no ${path}. See \`submarine experiment files ${id}\`.`)
    final.push(after.includes(id) ? await mountable(deps, actor, { ...input, named }, refuse) : input)
  }
  return final
}

/** Returns an input with the ID of the experiment that has it. Throws like `findOutput` and `digestOfInput`. */
async function mountable(
  deps: ServiceDeps,
  actor: Actor,
  { named, ...input }: Input,
  refuse: (why: string) => Error,
): Promise<Input> {
  const { row, ...files } = await findOutput(deps, actor, { ...input, named }, refuse)
  const state = deps.cluster.state()
  // The node gives the other warnings, for the files that it mounts.
  for (const warning of files.warnings ?? [])
    if (warning.key === 'input.unsuccessful' && isFinal(row.state)) deps.warn?.(warning)
  // A retry can replace files, and a sweep can lose a trial.
  const mayChange = isFinal(row.state) && (row.state !== 'Succeeded' || !!row.flow) && !row.session
  const needsDigest = input.digest ?? (mayChange && supportsLevel(state, 5))
  return {
    ...input,
    experiment: row.id,
    ...(needsDigest && { digest: await digestOfInput(files, input.digest) }),
  }
}

export const outputsHint =
  'A name means your newest experiment with that name. For an earlier one, use its ID from `submarine ps -a`. To list the saved files, run `submarine experiment files ID`.'

type Output = Pick<Input, 'experiment' | 'path' | 'named'>

/** Finds an experiment that a spec names. If it does not exist or the actor may not see it, throws the result of `refuse`. */
export async function findNamed(
  deps: ServiceDeps,
  actor: Actor,
  action: 'experiment:read' | 'artifact:read',
  ref: string,
  refuse: (why: string) => Error,
): Promise<Found> {
  const found = await findExperiment(deps.cluster, actor, action, ref, 'local').catch((error: unknown) => {
    const isMissing = failedWith(error, 'not_found')
    throw isMissing ? refuse(`experiment ${ref} not found`) : error
  })
  const { row } = found
  // Any member can share an experiment with a name that you use, and your job would then load their files.
  if (isOthersName(actor, ref, row))
    throw refuse(
      row.handed_over_from
        ? `the experiment ${row.name} was handed over, so use its ID ${row.id}`
        : `you have no experiment named ${row.name}; for that of ${row.owner}, use its ID ${row.id}`,
    )
  return found
}

/**
 * Finds `EXPERIMENT[/PATH]`. If it does not exist or the actor may not see it, throws the result of `refuse`. Also throws
 * like `checkUnambiguous`.
 */
export async function findOutput(
  deps: ServiceDeps,
  actor: Actor,
  input: Output,
  refuse: (why: string) => Error,
): Promise<JobFiles & { row: WorkloadRow }> {
  const named = await findNamed(deps, actor, 'artifact:read', input.experiment, refuse)
  checkUnambiguous(named)
  const { row: newest, state } = named
  if (readsEveryTrial(newest, input)) {
    if (!supportsLevel(state, 5)) throw refuse('every trial can be read only when all nodes are upgraded')
    const trials = await locateInTrials(deps.blobs, await readFamily(deps.cluster, newest.id), input)
    if (!trials) throw refuse(`no trial of ${newest.name} (${newest.id}) has the saved output ${input.path}`)
    return { row: newest, ...trials, warnings: [...stateWarning(state, newest), ...(trials.warnings ?? [])] }
  }
  // The outputs of a sweep are those of its best trial, and a pipeline's are those of its last step.
  const result = newest.flow?.progress.result
  const hasExpired = expiredOf(state, newest)?.outputs
  const own = result || hasExpired ? undefined : await sourceOf(deps, actor, newest, state, input)
  const row = own?.row ?? newest
  if (row !== newest) checkUnambiguous({ ...named, row })
  const found = result ? await findOutput(deps, actor, { ...input, experiment: result }, refuse) : own
  if (found) {
    const { warnings = [] } = found
    const namesTasks = warnings.some(({ key }) => key === 'input.unfinished')
    return namesTasks ? found : { ...found, warnings: [...stateWarning(state, row), ...warnings] }
  }
  if (hasExpired) throw refuse(`the outputs of experiment ${newest.name} (${newest.id}) have expired`)
  const what = input.path === undefined ? 'has no saved outputs' : `has no saved output ${input.path}`
  throw refuse(`experiment ${newest.name} (${newest.id}) ${what}${isFinal(newest.state) ? '' : ' yet'}`)
}

/** Returns the warning for the results of a job that has not succeeded. Version 0.5 could not show it once it is stored. */
export const stateWarning = (state: State, { id, session, state: jobState }: WorkloadRow): Message[] =>
  jobState === 'Succeeded' || session || !supportsLevel(state, 5)
    ? []
    : [message('input.unsuccessful', { job: id, state: jobState })]

/**
 * Runs from one directory share a name, so the newest is often an evaluation of the training that the user means. If it
 * lacks the path, the experiment of the same name that it read from is used.
 */
async function sourceOf(deps: ServiceDeps, actor: Actor, newest: WorkloadRow, state: State, input: Output) {
  const own = await locateInput(deps.blobs, tasksOf(state, newest), input)
  if (own) return { row: newest, ...own }
  const named = await experimentsNamed(deps.cluster, actor, input.named ?? input.experiment)
  for (const row of named.rows.filter(({ id }) =>
    newest.spec.inputs?.some(({ experiment }) => experiment === id),
  )) {
    const found = await locateInput(deps.blobs, tasksOf(named.state, row), input)
    if (found) return { row, ...found }
  }
  return undefined
}
