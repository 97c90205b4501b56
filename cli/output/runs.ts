import type { MediaKey } from '../../contract/tracking/media.ts'
import { formatDuration } from '../../contract/grammar/duration.ts'
import { type MetricSummary, type Run, stateOfRun, xAxisTag } from '../../contract/tracking/run.ts'
import { commandText } from '../../contract/workload/command-text.ts'
import { type Column, plain, properties, table } from './table.ts'
import { localTime } from './time.ts'
import { roundingFor } from '../../contract/grammar/figures.ts'

/** Formats a metric with enough digits to differ from the values `beside` it. */
export const figuresFor = (beside: readonly (number | string | null | undefined)[]) => {
  const round = roundingFor(beside, 6)
  return (value: number | string) => round(Number(value))
}
const own = <T>(values: Record<string, T>, key: string) =>
  Object.hasOwn(values, key) ? values[key] : undefined

/** Returns the key in a column such as `min.loss`. */
export const keyOf = (column: string): string => column.replace(/^(metrics|min|max|params|tags)\./, '')

/** Formats runs. Without `chosen` columns, it shows those in `order`, three parameters that differ, and three metrics. */
export function runTable(
  runs: readonly Run[],
  chosen?: readonly string[],
  order: readonly string[] = [],
): string {
  const keysOf = (kind: 'params' | 'metrics') => [...new Set(runs.flatMap((run) => Object.keys(run[kind])))]
  const differs = (key: string) => new Set(runs.flatMap(({ params }) => own(params, key) ?? [])).size > 1
  const sorted = order
    .map((one) => one.replaceAll(/`| +(asc|desc)$/gi, ''))
    .filter((one) => keyOf(one) !== one)
  const results = keysOf('metrics').filter((key) => !/^(epoch$|hp_metric$|system\/)/.test(key))
  // A bare key means the metric, and a learning rate is often both.
  const varied = keysOf('params').filter(differs).slice(0, 3)
  const usual = [
    ...varied.map((key) => (keysOf('metrics').includes(key) ? `params.${key}` : key)),
    ...results.slice(0, 3),
  ]
  const shown = chosen ?? [
    ...sorted,
    ...usual.filter((key) => !sorted.includes(key) && !sorted.map(keyOf).includes(key)),
  ]
  const columnOf = (column: string): Column<Run> => {
    const key = keyOf(column)
    const statistic = (['min', 'max'] as const).find((one) => column.startsWith(`${one}.`)) ?? 'last'
    const metricOf = ({ metrics }: Run) =>
      /^(params|tags)\./.test(column) ? undefined : own(metrics, key)?.[statistic]
    const figure = figuresFor(runs.map(metricOf))
    const cell = (run: Run) => {
      const metric = metricOf(run)
      const param = /^(metrics|min|max|tags)\./.test(column) ? undefined : own(run.params, key)
      return metric === undefined ? plain(param ?? own(run.tags, key) ?? '-').slice(0, 40) : figure(metric)
    }
    return { title: plain(column), cell }
  }
  const columns: Column<Run>[] = [
    { title: 'ID', cell: ({ id }) => id },
    { title: 'NAME', cell: ({ name }) => plain(name).slice(0, 40) },
    { title: 'PROJECT', cell: ({ project }) => project },
    { title: 'STATE', cell: ({ status }) => stateOfRun[status] },
    ...shown.map(columnOf),
    ...(runs.some(isNewTraining)
      ? [{ title: 'NOTE', cell: (run: Run) => (isNewTraining(run) ? previousText(run) : '') }]
      : []),
  ]
  return table(columns, runs)
}

const relations = {
  continued: 'continues',
  changed: 'new training, from',
  unsure: 'may be the same training as',
} as const
const previousText = ({ previous }: Run) =>
  previous ? `${relations[previous.relation]} ${previous.run}` : ''
const isNewTraining = ({ previous }: Run) => !!previous && previous.relation !== 'continued'

const metricColumns: Column<[string, MetricSummary]>[] = [
  { title: 'METRIC', cell: ([key]) => plain(key) },
  ...(['last', 'min', 'max'] as const).map((statistic) => ({
    title: statistic.toUpperCase(),
    cell: ([, one]: [string, MetricSummary]) => figuresFor([one.last, one.min, one.max])(one[statistic]),
  })),
  { title: 'STEP', cell: ([, { step }]) => String(step) },
  { title: 'POINTS', cell: ([, { count }]) => String(count) },
]

export function describeRun(run: Run, media: readonly Pick<MediaKey, 'key' | 'type'>[]): string {
  const { job, start_time, end_time } = run
  const prefixed = (prefix: 'params' | 'tags') =>
    Object.entries(run[prefix])
      .filter(([key]) => !key.startsWith(xAxisTag))
      .map(([key, value]) => [`${prefix}.${key}`, value.slice(0, 200)])
  const pairs = [
    ['run', `${run.name} (${run.id})`],
    ['project', run.project],
    ['owner', run.owner],
    ['state', stateOfRun[run.status] + (run.deleted ? ' (deleted)' : '')],
    ['reason', run.reason?.message],
    ['started', localTime(start_time)],
    ['duration', end_time === null ? '' : formatDuration(Math.max(0, end_time - start_time) / 1000)],
    ['experiment', job?.experiment],
    ['command', job && commandText(job.command)],
    ['environment', job?.environment],
    ['commit', job?.git && job.git.commit + (job.git.dirty ? ' (with uncommitted changes)' : '')],
    ['previous', previousText(run)],
    ['model', run.older_models ? `${run.older_models} older ones are not listed` : ''],
    ...run.models.map(({ name, labels: [version, ...aliases] }) => [
      'model',
      [`runs:/${run.id}/${name}${version ? `:${version}` : ''}`, ...aliases].join(' '),
    ]),
    ...Array.from(
      Map.groupBy(media, ({ type }) => type),
      ([type, all]) => [
        `media.${type}`,
        all
          .slice(0, 5)
          .map(({ key }) => key)
          .join(', ') + (all.length > 5 ? ` and ${all.length - 5} more` : ''),
      ],
    ),
    ...prefixed('params'),
    ...prefixed('tags'),
  ]
  const metrics = Object.entries(run.metrics)
  const summary = properties(
    pairs.flatMap(([key, value]) => (key && value ? [[plain(key), plain(value)] as const] : [])),
  )
  return metrics.length ? `${summary}\n${table(metricColumns, metrics)}` : summary
}
