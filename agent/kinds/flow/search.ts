// Grid search, random search and early stopping. They have no state, so a new leader continues where the last one was.
import { hash } from 'node:crypto'
import type { Scalar } from '../../../contract/flows/placeholders.ts'
import {
  type Distribution,
  repeatsOf,
  sizeOf,
  type Sweep,
  type TrialValues,
} from '../../../contract/flows/sweep.ts'

const mapSpace = ({ parameters }: Sweep, pick: (one: Distribution, name: string) => Scalar): TrialValues =>
  Object.fromEntries(Object.entries(parameters).map(([name, one]) => [name, pick(one, name)]))

const nth = (one: Distribution, index: number): Scalar =>
  one.type === 'choice' ? (one.values[index] as Scalar) : one.low + index

/** Maps a fraction in [0, 1) to a value. */
function quantile(one: Distribution, fraction: number): Scalar {
  if (one.type === 'choice' || one.type === 'int') return nth(one, Math.floor(fraction * sizeOf(one)))
  const { type, low, high } = one
  if (type === 'logint') return Math.floor(low * ((high + 1) / low) ** fraction)
  return type === 'uniform' ? low + fraction * (high - low) : low ** (1 - fraction) * high ** fraction
}

/** Gives a setting the seed of a trial. Outside a grid, the trials of one setting have consecutive numbers. */
export const withSeed = (sweep: Sweep, trial: number, setting: TrialValues): TrialValues =>
  mapSpace(sweep, (one, name) =>
    name === sweep.repeat_over ? nth(one, trial % sizeOf(one)) : (setting[name] as Scalar),
  )

/** Returns the search as a sampler sees it, with one trial for each setting. */
export function withoutSeeds(sweep: Sweep): Sweep {
  const { repeat_over, parameters, trials, ...rest } = sweep
  return {
    ...rest,
    parameters: Object.fromEntries(Object.entries(parameters).filter(([name]) => name !== repeat_over)),
    trials: trials / repeatsOf(sweep),
  }
}

/** Returns the parameters of a trial of a grid or random search. */
export function valuesOf(sweep: Sweep, trial: number): TrialValues {
  if (sweep.algorithm !== 'grid') {
    const setting = Math.floor(trial / repeatsOf(sweep))
    const fractionOf = (name: string) =>
      hash('sha256', `${sweep.seed} ${setting} ${name}`, 'buffer').readUIntBE(0, 6) / 2 ** 48
    return withSeed(
      sweep,
      trial,
      mapSpace(sweep, (one, name) => quantile(one, fractionOf(name))),
    )
  }
  let rest = trial
  return mapSpace(sweep, (one) => {
    const index = rest % sizeOf(one)
    rest = Math.floor(rest / sizeOf(one))
    return nth(one, index)
  })
}

/** Returns the first and the last values of all parameters, with which a submission is checked. */
export const extremesOf = (sweep: Sweep): TrialValues[] => [
  mapSpace(sweep, (one) => nth(one, 0)),
  mapSpace(sweep, (one) => (one.type === 'choice' ? nth(one, sizeOf(one) - 1) : one.high)),
]

export const isInSpace = ({ parameters }: Sweep, values: TrialValues): boolean =>
  Object.keys(values).length === Object.keys(parameters).length &&
  Object.entries(parameters).every(([name, one]) => {
    const value = values[name] ?? NaN
    return one.type === 'choice'
      ? one.values.includes(value)
      : typeof value === 'number' && value >= one.low && value <= one.high
  })

export const isBetter = ({ objective }: Sweep, a: number, b: number): boolean =>
  objective?.goal === 'maximize' ? a > b : a < b

/** Returns the steps at which early stopping compares trials. */
export const rungSteps = ({ early_stopping: asha }: Sweep): number[] =>
  asha ? Array.from({ length: 32 }, (_, rung) => asha.min_step * asha.reduction_factor ** rung) : []

/**
 * Whether a trial continues: it must be among the best 1 / reduction_factor of those that have reached its rung. This is
 * ASHA (Li et al. 2020, "A System for Massively Parallel Hyperparameter Tuning"), stopping trials instead of pausing them.
 */
export function passesRung(sweep: Sweep, value: number | null, all: readonly (number | null)[]): boolean {
  const places = Math.max(1, Math.floor(all.length / (sweep.early_stopping?.reduction_factor ?? 1)))
  return (
    value !== null && all.filter((other) => other !== null && isBetter(sweep, other, value)).length < places
  )
}
