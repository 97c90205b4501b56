import type { RunHeader, StoredRun } from '../../tracking/sqlite/runs.ts'
import { pairsOf, toRecord } from './fields.ts'

/** Clients resolve this scheme against the tracking URI. */
export const artifactUri = ({ project, kind, id }: RunHeader) =>
  `mlflow-artifacts:/${project}/${kind === 'model' ? 'models/' : ''}${id}/artifacts`

const lastPoints = ({ metrics }: StoredRun) =>
  metrics.map(([key, { last, step, time }]) => ({ key, value: last, timestamp: time, step }))

export const runInfo = (run: RunHeader) => ({
  run_id: run.id,
  run_uuid: run.id,
  run_name: run.name,
  experiment_id: String(run.project),
  user_id: run.owner,
  status: run.status,
  start_time: run.start_time,
  end_time: run.end_time ?? undefined,
  artifact_uri: artifactUri(run),
  lifecycle_stage: run.deleted_at === null ? 'active' : 'deleted',
})

export const runView = (run: StoredRun) => ({
  info: runInfo(run),
  data: { metrics: lastPoints(run), params: pairsOf(run, 'param'), tags: pairsOf(run, 'tag') },
  inputs: {
    dataset_inputs: pairsOf(run, 'dataset').map(({ value }) => {
      const { context: _, tags, ...dataset } = JSON.parse(value) as Record<string, unknown>
      return { tags, dataset }
    }),
    model_inputs: pairsOf(run, 'input').map(({ key }) => ({ model_id: key })),
  },
  outputs: {
    model_outputs: pairsOf(run, 'output').map(({ key, value }) => ({ model_id: key, step: Number(value) })),
  },
})

/** The attribute `metric:KEY` holds the run and the dataset of a metric, as JSON. */
export function loggedModelView(model: StoredRun) {
  const attributes = toRecord(pairsOf(model, 'attribute'))
  const originOf = (key: string) => JSON.parse(attributes[`metric:${key}`] ?? '{}') as object
  return {
    info: {
      model_id: model.id,
      experiment_id: String(model.project),
      name: model.name,
      creation_timestamp_ms: model.start_time,
      last_updated_timestamp_ms: model.end_time ?? model.start_time,
      artifact_uri: artifactUri(model),
      status: `LOGGED_MODEL_${model.status.replace('FAILED', 'UPLOAD_FAILED')}`,
      model_type: attributes.model_type,
      source_run_id: model.source_run ?? undefined,
      tags: pairsOf(model, 'tag'),
    },
    data: {
      params: pairsOf(model, 'param'),
      metrics: lastPoints(model).map((point) => ({ ...point, model_id: model.id, ...originOf(point.key) })),
    },
  }
}
