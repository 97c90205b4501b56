import type { Experiment } from '../../contract/api/objects.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import type { Measured, UseSummary } from '../../contract/workload/task-use.ts'
import { taskName } from '../../contract/workload/tasks.ts'
import { type Column, plain, table } from './table.ts'

const cpus = (value: number) => String(Math.round(value * 10) / 10)
const percent = (value: number) => `${Math.round(value)}%`
const meanAndPeak = (
  measured: Measured | undefined,
  text: (value: number) => string,
  requested: string | undefined,
): string =>
  measured
    ? `${text(measured.mean)} avg, ${text(measured.peak)} peak${requested === undefined ? '' : ` of ${requested}`}`
    : '-'

/** Formats each task's measured resource usage next to its request. */
export function resourceUsageTable({ tasks, name }: Experiment, uses: readonly UseSummary[]): string {
  if (!uses.length) return `No usage data for ${name}: it has not started, or ran too briefly.\n`
  const taskOf = (use: UseSummary) => tasks.find(({ id }) => id === use.task)
  const sum = (...bytes: (number | undefined)[]) =>
    bytes.every((one) => one === undefined)
      ? '-'
      : formatBytes(bytes.reduce<number>((all, one) => all + Math.round(one ?? 0), 0))
  const columns: Column<UseSummary>[] = [
    { title: 'TASK', cell: (use) => plain(taskName(taskOf(use) ?? { role: use.task, index: 0 })) },
    { title: 'CPUS', cell: (use) => meanAndPeak(use.cpu, cpus, cpus(taskOf(use)?.resources.cpu ?? NaN)) },
    {
      title: 'MEMORY',
      cell: (use) =>
        meanAndPeak(
          use.memory,
          (value) => formatBytes(Math.round(value)),
          formatBytes(taskOf(use)?.resources.memory ?? 0),
        ),
    },
    {
      title: 'GPU',
      cell: ({ gpus }) => gpus.map(({ busy }) => (busy ? percent(busy.mean) : '-')).join(' ') || '-',
    },
    {
      title: 'GPU MEMORY',
      cell: ({ gpus }) =>
        gpus.map(({ memory }) => (memory ? formatBytes(Math.round(memory.peak)) : '-')).join(' ') || '-',
    },
    { title: 'NETWORK', cell: ({ received, sent }) => sum(received, sent) },
    { title: 'DISK', cell: ({ read, written }) => sum(read, written) },
  ]
  return table(columns, uses)
}
