import type { RoleSpec } from '../../../contract/index.ts'
import { reasonView } from '../../../contract/messages/cluster.ts'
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

export function jobOf({ task, workload: { id, name, spec, session } }: NonNullable<Caller['job']>): RunJob {
  const { command, environment, image } = spec.roles[task.role] as RoleSpec
  let left = 4000
  const shortened = (session ? [] : command).flatMap((word) => {
    const part = left > 0 ? [word.slice(0, left)] : []
    left -= word.length + 1
    return part
  })
  return {
    ...{ experiment: id, name, task: task.id, command: shortened, resources: task.resources },
    environment: environment ?? image ?? null,
    git: spec.code?.git ?? null,
    inputs: [
      ...(spec.inputs ?? []).map(({ experiment, path }) =>
        path ? `${experiment}/${path.slice(0, 200)}` : experiment,
      ),
      ...(spec.models ?? []).map(({ model }) => model),
    ],
  }
}

/** Returns the name of a task's runs: that of its experiment, with the task's own if there are several. */
export const runNameOf = ({ task, workload }: NonNullable<Caller['job']>): string =>
  workload.tasks.length > 1
    ? `${workload.name}/${task.role}-${task.array_index ?? task.index}`
    : workload.name
