// Metrics and parameters are those of the runs of an experiment's tasks. `workerIndex` is a task, as ROLE-INDEX.
import { z } from 'zod'
import { Scalar } from '../../../contract/flows/placeholders.ts'
import { limits, line, MetricPoint, MetricValue } from '../../../contract/index.ts'
import { RunSearch } from '../../../contract/tracking/run.ts'
import { experimentFor, tasksOf } from '../../api/access/authorize.ts'
import { invalid } from '../mlflow/errors.ts'
import { parse } from '../mlflow/route.ts'
import { byId, type Context, Integer, optional, Ref, route } from './route.ts'

const Key = line(250).min(1)
const entry = { ...byId, key: Key, workerIndex: optional(Ref) }
const filters = {
  ...entry,
  key: optional(Key),
  metricKey: optional(Key),
  paramKey: optional(Key),
  value: optional(Scalar),
  step: optional(Integer),
  isNan: optional(Scalar),
}
/** Milliseconds since 1970, or a time that is in UTC unless it has a zone. */
const Timestamp = z
  .union([z.number(), z.string().transform((text) => text.replace(/^(\S{10})[ T]([\d:.]+)$/, '$1T$2Z'))])
  .pipe(z.coerce.date())

type Row = Record<string, Scalar> & { task: string }

async function readMetrics({ services, actor }: Context, id: string, key?: string): Promise<Row[]> {
  const { series } = await services.metrics.read(actor, id, { key, max_points: limits.v1ListItems })
  return series.flatMap((one) =>
    one.points.map(([step, value, timestamp]) => ({
      task: one.task,
      key: one.key,
      step,
      timestamp,
      value: value === 'NaN' ? 0 : value,
      isNan: value === 'NaN',
    })),
  )
}

async function readParams({ services, actor }: Context, experiment: string): Promise<Row[]> {
  const { items } = await services.runQueries.search(
    actor,
    RunSearch.parse({ experiment, page_size: limits.v1ListItems }),
  )
  return items.flatMap(({ job, params }) =>
    Object.entries(params).map(([key, value]) => ({ task: job?.task ?? '', key, value })),
  )
}

const appendOnly = route('metric:write', {}, () => {
  throw invalid('Logged values cannot be changed or deleted.', 'Log a new value, or delete the run.')
})

function routesOf(name: string, read: typeof readMetrics) {
  const select = route(
    'metric:read',
    filters,
    async ({ id: ref, metricKey, paramKey, key = metricKey ?? paramKey, ...others }, context) => {
      const { cluster, actor } = context
      const experiment = await experimentFor(cluster, actor, 'metric:read', ref)
      const workers = new Map(
        tasksOf(cluster.state(), experiment).map(({ id, role, index }) => [id, `${role}-${index}`]),
      )
      const wanted = Object.entries({ key, ...others }).filter(([, value]) => value !== undefined)
      const rows: Record<string, Scalar>[] = []
      let bytes = 0
      for (const { task, ...fields } of await read(context, experiment.id, key)) {
        const row: Record<string, Scalar> = {
          ...fields,
          id: experiment.id,
          workerIndex: workers.get(task) ?? task,
        }
        if (wanted.some(([field, value]) => String(row[field]) !== String(value))) continue
        if ((bytes += JSON.stringify(row).length) > limits.v1ResponseBytes) break
        rows.push(row)
      }
      return rows
    },
  )
  return {
    [`GET /${name}/list`]: select,
    [`GET /${name}/:id`]: select,
    [`POST /${name}/selective`]: select,
    [`PUT /${name}/edit`]: appendOnly,
    [`DELETE /${name}/delete`]: appendOnly,
  }
}

/** A task always writes as itself, because Apache Submarine numbers PyTorch's workers differently. */
const writerOf = ({ actor }: Context, workerIndex?: string) =>
  actor.kind === 'task' ? undefined : workerIndex

export const trackingRoutes = {
  ...routesOf('metric', readMetrics),
  ...routesOf('param', readParams),

  'POST /metric/add': route(
    'metric:write',
    {
      ...entry,
      value: MetricValue,
      step: optional(Integer),
      isNan: optional(z.boolean()),
      timestamp: optional(Timestamp),
    },
    async ({ id, workerIndex, isNan, timestamp, ...fields }, context) => {
      const point = parse(MetricPoint, {
        ...fields,
        ...(isNan && { value: 'NaN' }),
        time: timestamp?.toISOString(),
      })
      await context.services.metrics.log(context.actor, id, {
        task: writerOf(context, workerIndex),
        points: [point],
      })
      return true
    },
  ),

  'POST /param/add': route(
    'metric:write',
    { ...entry, value: Scalar.transform(String).pipe(z.string().max(6000)) },
    async ({ id, workerIndex, key, value }, context) => {
      await context.services.metrics.log(context.actor, id, {
        task: writerOf(context, workerIndex),
        points: [],
        params: { [key]: value },
      })
      return true
    },
  ),
}
