import { meanLoad, type Timeline } from '../../../contract/cluster/timeline.ts'
import { href } from '../../app/routes.ts'
import { kinds } from '../../messages/overview.ts'
import { t } from '../../messages/timeline.ts'
import { dayOf, hourOf, percent, timeSpan } from '../../ui/format.ts'
import type { Item, Row } from './rows.ts'

export const hoursText = (hours: number): string =>
  hours.toLocaleString('en', { maximumFractionDigits: hours < 10 ? 2 : 1 })
export const timeText = (seconds: number): string => `${dayOf(seconds * 1000)} ${hourOf(seconds * 1000)}`
export const rowTitle = ({ node, gpu }: Row): string =>
  gpu ? (gpu.uuid ? `GPU ${gpu.label}` : t.allGpus) : node.name

export function titleOf({ bar }: Item): string {
  if ('holders' in bar) return `${t.reservation} · ${bar.name}`
  const user = bar.user && bar.mixed ? t.mostly(bar.user) : (bar.user ?? t.others)
  return [user, bar.job?.name, bar.attempts > 1 && t.attempts(bar.attempts)].filter(Boolean).join(' · ')
}

/** A bar opens its job. A bar of several jobs zooms in on them. */
export function linkOf({ bar }: Item): string | undefined {
  if ('holders' in bar) return href('reservations')
  if (bar.job?.id) return href('experiment', { id: bar.job.id })
  const period = { from: String(bar.start), span: String(bar.end - bar.start + 1) }
  return bar.attempts > 1 ? href('timeline', undefined, period) : undefined
}

/** Returns the lines below the title of a selected bar. */
export function detailsOf({ bar, row }: Item, { from, load_step_seconds: step }: Timeline): string[] {
  const period = `${timeText(bar.start)} – ${timeText(bar.end)} (${timeSpan(bar.end - bar.start)})`
  if ('holders' in bar)
    return [
      `${row.node.name} · ${bar.gpus === null ? t.wholeNode : t.gpus(bar.gpus)}`,
      bar.holders.join(', '),
      period,
    ]
  const where = [row.node.name, rowTitle(row), bar.job && kinds[bar.job.kind]].filter(Boolean).join(' · ')
  const limit = bar.limit ? `${t.limit}: ${timeText(bar.limit)}` : t.noLimit
  if (bar.state === 'announced') return [where, `${t.announced}: ${timeText(bar.start)}`, limit]
  // Steps that reach beyond the bar would add the load of other jobs.
  const stepOf = (time: number) => Math.max(0, (time - from) / step)
  const load = meanLoad(row.gpu?.load.slice(Math.ceil(stepOf(bar.start)), Math.floor(stepOf(bar.end))) ?? [])
  return [
    where,
    period,
    `${t.hoursInView}: ${hoursText(bar.gpu_hours)}${load === null ? '' : ` · ${t.meanLoad}: ${percent(load)}`}`,
    ...(bar.state === 'running' ? [`${t.running} · ${limit}`] : []),
    ...(bar.state === 'suspended' ? [t.suspended] : []),
    ...(bar.job?.id === null ? [t.unavailable] : []),
  ]
}
