import { counted } from '../../contract/grammar/counted.ts'
import type { Explanation } from '../../contract/workload/scheduling.ts'
import type { Terminal } from '../terminal.ts'
import { localTime } from './time.ts'
import { type Column, plain, table } from './table.ts'

/** The maximum number of nodes to list. */
const mostShown = 12

/**
 * Formats an experiment's placement, or its pending reasons and a table of nodes. `tasks` is its number of
 * unfinished tasks.
 */
export function explanationText(terminal: Terminal, why: Explanation, tasks: number): string {
  if (why.cluster && tasks) return `${plain(remoteLine(why))}\n`
  const parts = why.placeable
    ? placementLines(why, 'Can be scheduled now')
    : pendingLines(terminal, why, tasks)
  const rest = tasks - why.placements.length
  if (why.placements.length && rest > 0)
    parts.push(`  and ${counted(rest, 'more task')} when capacity is available`)
  return parts.map((line) => `${line}\n`).join('')
}

function remoteLine({ cluster, placeable, reason }: Explanation): string {
  if (reason) return `Pending reason: ${reason.message} (${reason.code})`
  return `${placeable ? 'Can be submitted now' : 'Already submitted'} to compute cluster ${cluster}.`
}

function placementLines({ placements, nodes, help }: Explanation, head: string): string[] {
  const nameOf = (id: string) => nodes.find(({ node }) => node === id)?.name ?? id
  const where = placements.map(
    ({ task, node, gpus }) =>
      `  ${plain(task)} on ${plain(nameOf(node))}${gpus.length ? ` with ${gpus.map(plain).join(', ')}` : ''}`,
  )
  return [`${head}:`, ...where, ...help.map((text) => `note: ${plain(text)}`)]
}

function pendingLines(terminal: Terminal, why: Explanation, tasks: number): string[] {
  const prefetch = (why.prefetch ?? []).map(({ message }) => plain(message))
  // A job that waits for its packages or for another job is not in the queue yet.
  if (why.position === null && tasks && why.reason && !why.placements.length)
    return [plain(why.reason.message), ...prefetch]
  if (why.position === null)
    return why.placements.length
      ? placementLines(why, 'Already scheduled')
      : [`Already finished${why.reason ? `: ${plain(why.reason.message)}` : ''}`]
  const { expected_start: start } = why
  const rest = why.position - 1 - why.ahead.length
  // Any other summary repeats the first reason.
  const summary = why.summary?.message.startsWith(why.reason?.message ?? '') ? undefined : why.summary
  return [
    ...(summary ? [plain(summary.message), ''] : []),
    ...why.rules.map(
      ({ code, message }) => `${terminal.paint('yellow', 'Pending reason:')} ${plain(message)} (${code})`,
    ),
    `Queue position: ${why.position}`,
    ...why.ahead.map((one) => `  ahead: ${workloadLabel(one)}: ${plain(one.why)}`),
    ...(rest > 0 ? [`  and ${rest} more`] : []),
    start
      ? `Estimated start: ${localTime(start.at)}${start.confidence === 'low' ? ' (rough estimate)' : ' at the latest'}`
      : 'Estimated start: unknown',
    ...prefetch,
    ...why.victims.map((one) => `Preempts: ${workloadLabel(one)}`),
    ...why.help.map((text) => `${terminal.paint('green', 'Suggestion:')} ${plain(text)}`),
    ...(why.nodes.length ? [nodeTable(why).trimEnd()] : []),
  ]
}

/** For another user's private workload, the API reveals only the owner. */
const workloadLabel = ({ workload, name, owner }: Explanation['victims'][number]): string =>
  workload ? `${plain(owner)}/${plain(name)} (${workload})` : plain(name)

function nodeTable({ nodes }: Explanation): string {
  type Row = Explanation['nodes'][number]
  const columns: Column<Row>[] = [
    { title: 'NODE', cell: (n) => plain(n.name) },
    { title: 'FITS', cell: (n) => (n.fits ? 'yes' : 'no') },
    { title: 'REASON', cell: (n) => plain(n.reasons.map(({ message }) => message).join('; ')) || '-' },
    { title: 'USED BY', cell: (n) => holders(n) },
  ]
  const more = nodes.length > mostShown ? `and ${nodes.length - mostShown} more nodes\n` : ''
  return table(columns, nodes.slice(0, mostShown)) + more
}

function holders(node: Explanation['nodes'][number]): string {
  const byWork = Map.groupBy(node.holders, ({ workload, name, owner }) =>
    workload ? `${owner}/${name}` : name,
  )
  const texts = [...byWork].map(([work, tasks]) => {
    const gpus = tasks.reduce((sum, { resources, whole_gpus }) => sum + (whole_gpus ?? resources.gpu), 0)
    return `${work}${gpus ? ` (${counted(Number(gpus.toFixed(2)), 'GPU')})` : ''}`
  })
  return plain(texts.join(', ')) || '-'
}
