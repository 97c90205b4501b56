import type { Experiment, ExperimentSummary } from '../../../contract/api/objects.ts'
import type { AccessTarget } from '../../../contract/api/permission.ts'
import { isFinal } from '../../../contract/workload/states.ts'
import type { Console } from '../../app/context.ts'
import { t } from '../../messages/experiments.ts'
import { t as flows } from '../../messages/flows.ts'
import type { Login } from '../../state/login.svelte.ts'
import { countTasks } from './experiments.ts'

/** Returns the access target for permission checks on an experiment. */
export const asked = ({ owner, spec, sharing }: ExperimentSummary): AccessTarget => ({
  owner,
  team: spec.team ?? null,
  sharing,
})

type Rights = Pick<Login, 'may'>

export const canStop = (login: Rights, experiment: ExperimentSummary): boolean =>
  !isFinal(experiment.state) && !experiment.stop_requested && login.may('experiments.stop', asked(experiment))
export const canDelete = (login: Rights, experiment: ExperimentSummary): boolean =>
  isFinal(experiment.state) && login.may('experiments.delete', asked(experiment))
/** A share is not enough to retry a pipeline, because its steps run as its owner. */
export const canRetry = (
  login: Rights & Pick<Login, 'owns' | 'isAdmin'>,
  experiment: ExperimentSummary,
): boolean =>
  ['pipeline', 'sweep'].includes(experiment.spec.type) &&
  !experiment.parent &&
  ['Failed', 'Stopped'].includes(experiment.state) &&
  (login.owns(experiment) || login.isAdmin) &&
  login.may('experiments.retry')
/** The failed tasks of an array can be retried while its other tasks run. */
export function canRetryJob(login: Rights & Pick<Login, 'owns' | 'isAdmin'>, job: Experiment): boolean {
  const { spec, state, tasks, owner, handed_over_from = owner } = job
  return (
    tasks.some((task) => task.state === 'Failed' || task.state === 'Stopped') &&
    (isFinal(state) || (!!spec.array && !job.stop_requested)) &&
    ![job.parent, spec.cluster, spec.interactive, handed_over_from !== owner].some(Boolean) &&
    (login.owns(job) || login.isAdmin) &&
    login.may('experiments.retry')
  )
}
/** The causes of a failure that lie outside the job, or that a retry from its saved files overcomes. */
const passingCauses =
  /^(timeout|evicted|preempted|lease_expired|outputs_lost|container_lost|state_lost|start_deadline|\w+_unavailable|\w*port_taken|(node|host|engine|disk|compute)_\w+)$/

/** Returns whether the same command can succeed when it is retried. */
export const mayPassOnRetry = ({ state, tasks }: Experiment): boolean =>
  state === 'Stopped' ||
  tasks.some((task) => task.state === 'Failed' && passingCauses.test(task.reason?.code ?? ''))

/** Sessions and builds have the page of an experiment too. */
export const isJob = ({ id }: Pick<Experiment, 'id'>): boolean => !/^(ses|bld)-/.test(id)

export const canRunAgain = (login: Rights, experiment: Experiment): boolean =>
  isJob(experiment) &&
  (experiment.tasks.length > 0 || !!experiment.progress) &&
  login.may('experiments.create')

/** Returns whether the user can raise the experiment's time limit. */
export const canExtend = (login: Rights, experiment: ExperimentSummary): boolean =>
  typeof experiment.limit_seconds === 'number' &&
  !isFinal(experiment.state) &&
  !experiment.stop_requested &&
  login.may('experiments.extend', asked(experiment))

/** Returns whether the user can change the resources, time limit, priority and queue of a job's pending tasks. */
export const canEditRequest = (login: Rights, experiment: Experiment): boolean =>
  experiment.tasks.some(({ state }) => state === 'Accepted' || state === 'Queued') &&
  !experiment.spec.cluster &&
  !experiment.stop_requested &&
  login.may('experiments.create') &&
  // A share is not enough, because the job runs as its owner.
  login.may('experiments.edit', { owner: experiment.owner })

/** Returns the confirmation text that describes the effect of stopping the experiment. */
export const stopEffect = (experiment: ExperimentSummary): string =>
  experiment.progress
    ? flows.stopEffect
    : t.stopEffect(countTasks(experiment, 'Running'), countTasks(experiment, 'Queued'))

/** Stops the experiments and reports each failure. Resolves to true if all requests succeeded. */
export async function stopAll(
  { api, batches, cluster, notices }: Console,
  experiments: readonly ExperimentSummary[],
  force = false,
): Promise<boolean> {
  const stop = async ({ id }: ExperimentSummary) =>
    cluster.show(
      await api.call('experiments.stop', { params: { experiment: id }, query: force ? { force: '1' } : {} }),
    )
  const [only, second] = experiments
  if (only && !second)
    return notices.outcome(() => stop(only), t.stopping(only.name), t.notStopped(only.name))
  let stopped = 0
  await batches.run(t.stoppingAll(experiments.length), experiments, async (experiment) => {
    try {
      await stop(experiment)
      stopped++
    } catch (error) {
      notices.bad(t.notStopped(experiment.name), error)
    }
  })
  if (stopped) notices.good(t.stopping(t.ofAll(stopped, experiments.length)))
  return stopped === experiments.length
}
