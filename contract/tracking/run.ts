// Runs follow MLflow's data model (https://mlflow.org/docs/latest/api_reference/rest-api.html), and share its limits.
import { z } from 'zod'
import { MetricBatch, MetricValue } from '../api/objects.ts'
import { Reason } from '../api/reason.ts'
import { Resources } from '../grammar/resources.ts'
import { line } from '../grammar/text.ts'
import type { RunState } from '../workload/states.ts'

export const runStatuses = ['RUNNING', 'SCHEDULED', 'FINISHED', 'FAILED', 'KILLED'] as const
export type RunStatus = (typeof runStatuses)[number]

/** The state that the CLI and the console show for each of MLflow's statuses. */
export const stateOfRun: Readonly<Record<RunStatus, RunState>> = {
  SCHEDULED: 'Queued',
  RUNNING: 'Running',
  FINISHED: 'Succeeded',
  FAILED: 'Failed',
  KILLED: 'Stopped',
}

/** The tag that holds the ID of a nested run's parent. */
export const parentTag = 'mlflow.parentRunId'

/** The tag that holds the ID of the run that an earlier attempt or the resumed job has logged. */
export const previousTag = 'submarine.previous_run'

const Key = line(250).min(1, 'expected a key')
const Millis = z.int().describe('Milliseconds since 1970.')
const atMost100 = [(all: object) => Object.keys(all).length <= 100, 'expected at most 100 entries'] as const

export const MetricSummary = z
  .object({
    last: MetricValue.describe('The value with the highest step, and then the latest time.'),
    step: z.int(),
    time: Millis,
    min: MetricValue.describe('NaN only if every value is NaN.'),
    max: MetricValue,
    count: z.int(),
  })
  .meta({ id: 'MetricSummary' })
export type MetricSummary = z.output<typeof MetricSummary>

/** The task that logged a run. It is a copy, so it outlives the experiment. */
export const RunJob = z
  .object({
    experiment: z.string().describe('ID of the experiment or session.'),
    name: z.string(),
    task: z.string(),
    command: z.array(z.string()).describe('Cut off after about 4,000 characters.'),
    environment: z.string().nullable().describe('Its environment, or else its image.'),
    git: z.object({ commit: z.string(), branch: z.string().optional(), dirty: z.boolean() }).nullable(),
    code: z.string().optional().describe('The start of the digest of its uploaded code.'),
    inputs: z
      .array(z.string())
      .describe('Outputs as EXPERIMENT_ID[/PATH], and models as OWNER/NAME@VERSION.'),
    resources: Resources,
  })
  .meta({ id: 'RunJob' })
export type RunJob = z.output<typeof RunJob>

export const Run = z
  .object({
    id: z.string(),
    project: z.string().describe('OWNER/NAME.'),
    name: z.string(),
    owner: z.string(),
    status: z.enum(runStatuses),
    reason: Reason.nullable().describe('Why its task failed or was stopped.'),
    deleted: z.boolean().describe('A deleted run can be restored for 30 days.'),
    start_time: Millis,
    end_time: Millis.nullable(),
    job: RunJob.nullable().describe('null: the run was logged from outside the cluster.'),
    previous: z
      .object({
        run: z.string(),
        relation: z
          .enum(['continued', 'changed', 'unsure'])
          .describe(
            'Both are one training; this is a new training that started from it; or the cluster cannot tell.',
          ),
      })
      .optional()
      .describe('The run of the job that was resumed, or of an earlier attempt.'),
    params: z.record(z.string(), z.string()),
    tags: z.record(z.string(), z.string()),
    metrics: z.record(z.string(), MetricSummary),
    datasets: z.array(z.object({ name: z.string(), digest: z.string(), context: z.string().nullable() })),
    models: z
      .array(
        z.object({
          id: z.string(),
          name: z.string(),
          labels: z
            .array(z.string())
            .default([])
            .describe('The version and the aliases of a wandb artifact. NAME:LABEL chooses the model.'),
        }),
      )
      .describe(
        "The newest 100 models that the run has logged. Their IDs work in the routes for a run's files.",
      ),
    older_models: z.int().optional().describe('How many models `models` leaves out.'),
  })
  .meta({ id: 'Run' })
export type Run = z.output<typeof Run>

export const RunData = z
  .strictObject({
    metrics: z
      .array(z.strictObject({ key: Key, value: MetricValue, step: z.int().default(0), time: Millis }))
      .max(1000)
      .optional()
      .describe(
        'A point with the same key, value, step and time is stored once, so a request can be retried.',
      ),
    params: MetricBatch.shape.params,
    tags: z
      .record(Key, z.string().max(8000).nullable())
      .refine(...atMost100)
      .optional()
      .describe('null removes a tag.'),
  })
  .meta({ id: 'RunData' })
export type RunData = z.output<typeof RunData>

export const RunInput = z
  .strictObject({
    project: line(500)
      .min(1)
      .optional()
      .describe(
        "NAME or OWNER/NAME. Your own is created if needed. Default: the task's project, or `default`.",
      ),
    name: line(500).optional(),
    start_time: Millis.optional(),
    tags: RunData.shape.tags,
  })
  .meta({ id: 'RunInput' })
export type RunInput = z.output<typeof RunInput>

export const RunPatch = z
  .strictObject({
    name: line(500).min(1),
    status: z.enum(runStatuses),
    end_time: Millis,
    deleted: z.boolean(),
    project: line(500)
      .min(1)
      .describe(
        'Moves the run with its nested runs, logged models and artifacts to NAME or OWNER/NAME. Your own is created if needed.',
      ),
  })
  .partial()
  .meta({ id: 'RunPatch' })
export type RunPatch = z.output<typeof RunPatch>

export const RunSearch = z
  .strictObject({
    projects: z.array(line(500)).max(100).optional().describe('Default: all that you can read.'),
    experiment: line(200).optional().describe('Only the runs that the experiment with this ID logged.'),
    filter: z
      .string()
      .max(8000)
      .default('')
      .describe(
        "MLflow's syntax, such as `metrics.loss < 0.1 AND params.lr = '0.01'`. `min.KEY` and `max.KEY` are a metric's extremes, and `command` and `reason` are further attributes.",
      ),
    order_by: z
      .array(line(300))
      .max(8)
      .default([])
      .describe(
        'Such as `min.loss ASC`. Parameters that are numbers sort as numbers. Default: newest first.',
      ),
    keys: z.array(Key).max(200).optional().describe('Return only these parameters, metrics and tags.'),
    deleted: z.boolean().default(false).describe('Search the deleted runs instead.'),
    all: z
      .boolean()
      .default(false)
      .describe(
        'Include the runs that a later one has continued. So does `experiment`, or a filter on `run_id`. Otherwise, `min` and `max` cover the whole training.',
      ),
    page_size: z.int().min(1).max(1000).default(100),
    page_token: z.string().max(500).optional(),
  })
  .meta({ id: 'RunSearch' })
export type RunSearch = z.output<typeof RunSearch>

export const GroupBy = z
  .array(line(300).min(1))
  .min(1)
  .max(30)
  .describe('Parameters, or `tags.KEY`, `run_name`, `user_id` or `command`.')

/** Returns the filter that finds exactly these runs. */
export const idFilter = (runs: readonly { id: string }[]): string =>
  `attributes.run_id IN (${runs.map(({ id }) => `'${id}'`).join()})`

export const RunExport = RunSearch.omit({ page_size: true, page_token: true })
  .extend({
    max_runs: z.int().min(1).optional().describe('Export only the first runs. Default: all.'),
    group_by: GroupBy.optional(),
  })
  .meta({ id: 'RunExport' })
export type RunExport = z.output<typeof RunExport>

export const SeriesRequest = z
  .strictObject({
    runs: z.array(line(200)).min(1).max(100),
    key: Key,
    x: z
      .enum(['step', 'time', 'elapsed'])
      .default('step')
      .describe(
        "The axis of `from`, `to` and the order. `elapsed` is milliseconds since the series' first point.",
      ),
    x_key: Key.optional().describe(
      'Another metric as the x axis. Only the steps at which it is finite are returned, in the order of steps. `from` and `to` are then its values, and `x` is ignored.',
    ),
    from: z.number().optional(),
    to: z.number().optional(),
    max_points: z
      .int()
      .min(2)
      .max(10_000)
      .default(1000)
      .describe('Longer series are downsampled. Both ends and the extremes of each interval are retained.'),
  })
  .meta({ id: 'SeriesRequest' })
export type SeriesRequest = z.output<typeof SeriesRequest>

export const RunSeries = z
  .object({
    run: z.string(),
    key: z.string(),
    count: z.int().describe('Points in the whole series.'),
    start_time: Millis.describe('The time of its first point, in milliseconds since 1970.'),
    points: z
      .array(z.tuple([z.int(), MetricValue, Millis, z.number().optional()]))
      .describe('[step, value, time], and with `x_key` also its value.'),
  })
  .meta({ id: 'RunSeries' })
export type RunSeries = z.output<typeof RunSeries>

export const RunFile = z
  .object({ path: z.string(), type: z.enum(['file', 'directory']), bytes: z.int() })
  .meta({ id: 'RunFile' })
export type RunFile = z.output<typeof RunFile>

/** Starts the tags that name the x axis of a metric. A key follows, or a prefix and `*`. */
export const xAxisTag = 'submarine.x_axis.'
/** A run with this tag is exempt from the retention rules. */
export const pinnedTag = 'submarine.pinned'
/** The day on which a retention rule deleted the metric history of a run. */
export const expiredTag = 'submarine.metric_history_expired'
/** The day on which a retention rule deleted the files and media of a run, or of one of its logged models or artifacts. */
export const filesExpiredTag = 'submarine.files_expired'
/** Lists the parts of a run that were lost to disk damage. Reading those parts fails until the tag is deleted. */
export const damagedTag = 'submarine.damaged'
/** Describes the data that a run has skipped, one warning per line. */
export const warningTag = 'submarine.warning'
/** Holds the labels of a logged model, separated by spaces. */
export const labelsTag = 'submarine.labels'
/** Marks a run whose client stopped without finishing it. */
export const crashedTag = 'submarine.crashed'
/** The time, in milliseconds since 1970, at which a client that sends heartbeats was last seen. It is removed at the end. */
export const heartbeatAttribute = 'heartbeat'
