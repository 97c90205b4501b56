import type { Experiment } from '../../../contract/api/objects.ts'
import type { Child } from '../../../contract/flows/children.ts'
import type { Scalar } from '../../../contract/flows/placeholders.ts'
import { rankTrials } from '../../../contract/flows/ranking.ts'
import type { Sweep } from '../../../contract/flows/sweep.ts'
import { href } from '../../app/routes.ts'
import { t } from '../../messages/flows.ts'
import { figure, unknown } from '../../ui/format.ts'
import type { Subject } from '../runs/subjects.ts'

export const valueText = (value: Scalar = unknown): string =>
  typeof value === 'number' && !Number.isInteger(value) ? figure(value) : String(value)

/** Returns the trials among a sweep's children, with the best first. */
export const ranked = (children: readonly Child[], sweep: Sweep): Child[] =>
  rankTrials(
    sweep,
    children.filter(({ parameters }) => parameters),
  ).map(({ trial }) => trial)

export const meanText = ({ over_seeds: all }: Child, mean = figure): string =>
  all ? `${mean(all.mean)} ± ${figure(all.std)} (n = ${all.count})` : unknown

/** Returns a trial as charts need it. Its only metric is its result. */
export function trialSubject({ owner, spec }: Experiment, trial: Child): Subject {
  const id = trial.id ?? ''
  const metric = spec.sweep?.objective?.metric
  const last = trial.value
  return {
    ...trial,
    id,
    owner,
    name: t.trialName(trial.name),
    href: href('experiment', { id }),
    state: trial.state ?? 'Accepted',
    experiment: id,
    params: new Map(Object.entries(trial.parameters ?? {}).map(([key, value]) => [key, String(value)])),
    settings: new Map(),
    metrics: new Map(
      metric && last !== undefined ? [[metric, { run: id, count: 1, last, min: last, max: last }]] : [],
    ),
  }
}
