import type { MetricStatistics, RunGroup } from '../../contract/tracking/groups.ts'
import { figuresFor } from './runs.ts'
import { type Column, plain, table } from './table.ts'

function statisticsText(
  statistics: MetricStatistics | undefined,
  finished: number,
  figure: (mean: number) => string,
): string {
  if (!statistics?.count || statistics.mean === null) return '-'
  const { mean, std, count } = statistics
  return (
    figure(mean) +
    (std === null ? '' : ` ± ${figuresFor([])(std)}`) +
    (count < finished ? ` (n=${count})` : '')
  )
}

function notesOf({ unfinished, unsure, code_versions, metrics }: RunGroup): string {
  const notes = [
    unfinished && `${unfinished} unfinished left out`,
    ...Object.entries(metrics).map(
      ([key, { not_finite }]) => not_finite && `${not_finite} with NaN or infinite ${plain(key)} left out`,
    ),
    unsure && `${unsure} may count twice`,
    code_versions > 1 && `${code_versions} versions of the code`,
  ]
  return notes.filter(Boolean).join('; ')
}

/** Formats the groups by the keys `names`, with the mean and the sample standard deviation of each metric. */
export function groupTable(names: readonly string[], groups: readonly RunGroup[]): string {
  const keys = [...new Set(groups.flatMap(({ metrics }) => Object.keys(metrics)))].sort()
  const columns: Column<RunGroup>[] = [
    ...names.map((name, at) => ({
      title: plain(name),
      cell: ({ values }: RunGroup) => plain(values[at] ?? '-'),
    })),
    { title: 'RUNS', cell: ({ finished }) => String(finished) },
    ...keys.map((key) => {
      const figure = figuresFor(groups.map(({ metrics }) => metrics[key]?.mean))
      return {
        title: plain(key),
        cell: ({ metrics, finished }: RunGroup) => statisticsText(metrics[key], finished, figure),
      }
    }),
    ...(groups.some(notesOf) ? [{ title: 'NOTE', cell: notesOf }] : []),
  ]
  return table(columns, groups)
}
