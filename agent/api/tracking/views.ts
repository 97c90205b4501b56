import { reasonView } from '../../../contract/messages/cluster.ts'
import { describeJob } from '../../../contract/tracking/job.ts'
import type { Run, RunJob, RunStatus } from '../../../contract/tracking/run.ts'
import { projectByNumber } from '../../state/projects.ts'
import type { State } from '../../state/state.ts'
import type { StoredRun } from '../../tracking/sqlite/runs.ts'
import type { Caller } from './caller.ts'

export function runView(state: State, run: StoredRun): Run {
  const { id, name, owner, start_time, end_time, job } = run
  const fields = Object.groupBy(run.fields, ({ kind }) => kind)
  const record = (some: StoredRun['fields'] = []) =>
    Object.fromEntries(some.map(({ key, value }) => [key, value]))
  return {
    ...{ id, project: projectByNumber(state, run.project)?.id ?? '', name, owner },
    status: run.status as RunStatus,
    reason: reasonView(run.reason),
    deleted: run.deleted_at !== null,
    ...{ start_time, end_time, job },
    params: record(fields.param),
    tags: record(fields.tag),
    metrics: Object.fromEntries(run.metrics),
    datasets: (fields.dataset ?? []).map(({ value }) => {
      const { name, digest, context } = JSON.parse(value) as Run['datasets'][number]
      return { name, digest, context: context ?? null }
    }),
    models: [...run.models],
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
