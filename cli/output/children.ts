import type { Experiment } from '../../contract/api/objects.ts'
import type { Child } from '../../contract/flows/children.ts'
import type { Scalar } from '../../contract/flows/placeholders.ts'
import { rankTrials } from '../../contract/flows/ranking.ts'
import { type Column, plain, table } from './table.ts'

const short = (value: Scalar | undefined): string =>
  plain(
    String(
      typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(5)) : (value ?? '-'),
    ),
  )
const stateOf = ({ state, pruned }: Child) => (pruned ? 'Pruned' : (state ?? 'Not started'))

const seedColumns: Column<Child>[] = [
  { title: 'MEAN', cell: ({ over_seeds }) => short(over_seeds?.mean) },
  { title: 'STD', cell: ({ over_seeds }) => short(over_seeds?.std ?? undefined) },
  { title: 'SEEDS', cell: ({ over_seeds }) => short(over_seeds?.count) },
]

/** Lists the steps of a pipeline in their order, or the trials of a sweep with the best first. */
export function childrenTable(
  { spec: { sweep } }: Experiment,
  children: readonly Child[],
  limit = Infinity,
): string {
  const metric = sweep?.objective?.metric
  const columns: Column<Child>[] = [
    { title: sweep ? 'TRIAL' : 'STEP', cell: ({ name }) => name },
    { title: 'ID', cell: ({ id }) => id ?? '-' },
    { title: 'STATE', cell: stateOf },
    ...(metric ? [{ title: plain(metric), cell: ({ value }: Child) => short(value) }] : []),
    ...(metric && sweep.repeat_over ? seedColumns : []),
    ...Object.keys(sweep?.parameters ?? {}).map((title) => ({
      title,
      cell: ({ parameters }: Child) => short(parameters?.[title]),
    })),
    ...(sweep
      ? []
      : [
          {
            title: 'NEEDS',
            cell: ({ needs = [] }: Child) =>
              needs.length > 4 ? `${needs.length} steps` : needs.join(', ') || '-',
          },
        ]),
    ...(metric ? [{ title: 'RUN', cell: ({ run }: Child) => plain(run?.name ?? '-') }] : []),
    { title: 'REASON', cell: ({ reason }) => plain(reason?.message ?? '-') },
  ]
  const rows = sweep ? rankTrials(sweep, children).map(({ trial }) => trial) : children
  return table(columns, rows.slice(0, limit))
}

/** Returns one line with a child's state, and a trial's parameters and result. */
export function childLine({ spec: { sweep } }: Experiment, child: Child): string {
  const { name, id, parameters, value, reason } = child
  const values = Object.entries({
    ...parameters,
    ...(value !== undefined && { [sweep?.objective?.metric ?? '']: value }),
  })
  const details = [...values.map(([key, one]) => `${key}=${short(one)}`), reason?.message ?? '']
    .join(' ')
    .trim()
  return `${parameters ? `Trial ${name}` : name} (${id}): ${stateOf(child)}${details && `: ${plain(details)}`}\n`
}

/** Returns what a user can do with a pipeline or a sweep that has ended. */
export function nextSteps(flow: Experiment, children: readonly Child[]): string {
  const { id, spec, progress } = flow
  const failed = children.find(({ state }) => state === 'Failed')
  const log = failed ? `To see the log of the failure: submarine logs ${failed.id}\n` : ''
  if (!spec.sweep)
    return flow.state === 'Succeeded'
      ? `To list the steps: submarine experiment children ${id}\n`
      : `${log}To resume: submarine experiment retry ${id} [--code DIR]\n`
  if (!progress?.result) return log
  return `\nBest trials:\n${childrenTable(
    flow,
    children.filter(({ parameters }) => parameters),
    5,
  )}\nTo register the best: submarine model register NAME --from ${id}[/PATH]\n`
}
