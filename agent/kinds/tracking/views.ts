import { reasonView } from '../../../contract/messages/cluster.ts'
import { describeJob } from '../../../contract/tracking/job.ts'
import type { Run, RunJob, RunStatus } from '../../../contract/tracking/run.ts'
import { projectByNumber } from '../../state/tracking/projects.ts'
import type { State } from '../../state/state.ts'
import type { StoredRun } from '../../tracking/sqlite/runs.ts'
import type { Caller } from './caller.ts'
import { permits } from '../../../contract/index.ts'
import { withoutLogQuotes } from '../../api/access/log-quotes.ts'
import { workloadTarget } from '../../state/workloads/access.ts'

export function runView(state: State, { user }: Caller, run: StoredRun): Run {
  const { id, name, owner, start_time, end_time, job } = run
  // The sharing of an archived experiment is not in the state, so only its owner and admins see the log line.
  const workload = state.workloads.get(job?.experiment ?? '')
  const mayReadLog = permits(user, 'experiment:read', workload ? workloadTarget(state, workload) : { owner })
  const reason = reasonView(run.reason)
  const fields = Object.groupBy(run.fields, ({ kind }) => kind)
  const record = (some: StoredRun['fields'] = []) =>
    Object.fromEntries(some.map(({ key, value }) => [key, value]))
  return {
    id,
    project: projectByNumber(state, run.project)?.id ?? '',
    name,
    owner,
    status: run.status as RunStatus,
    reason: mayReadLog ? reason : withoutLogQuotes(reason),
    deleted: run.deleted_at !== null,
    start_time,
    end_time,
    job,
    ...(run.previous && { previous: run.previous }),
    params: record(fields.param),
    tags: record(fields.tag),
    metrics: Object.fromEntries(run.metrics),
    datasets: (fields.dataset ?? []).map(({ value }) => {
      const { name, digest, context } = JSON.parse(value) as Run['datasets'][number]
      return { name, digest, context: context ?? null }
    }),
    models: [...run.models],
    ...(run.older_models && { older_models: run.older_models }),
  }
}

export const jobOf = ({ task, workload }: NonNullable<Caller['job']>): RunJob => ({
  ...describeJob(workload, task),
  ...(workload.session && { command: [] }),
})

/** Returns the name of a task's runs: that of its experiment, with the task's own if there are several. */
export const runNameOf = ({ task, workload }: NonNullable<Caller['job']>): string =>
  workload.tasks.length > 1
    ? `${workload.name}/${task.role}-${task.array_index ?? task.index}`
    : workload.name
