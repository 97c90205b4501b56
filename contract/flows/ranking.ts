// Orders the trials of a sweep. The agent, the CLI and the console must agree on the best one.
import type { Child } from './children.ts'
import type { Sweep } from './sweep.ts'

type Trial = Pick<Child, 'state' | 'parameters' | 'value'>

/** The results of the trials that differ only in their seed. `std` is the sample standard deviation. */
export type OverSeeds = NonNullable<Child['over_seeds']>

const resultOf = ({ state, value }: Trial) => (state === 'Succeeded' ? value : undefined)

function summaryOf(values: readonly number[]): OverSeeds | undefined {
  const count = values.length
  const mean = values.reduce((sum, value) => sum + value / count, 0)
  const squares = values.reduce((sum, value) => sum + (value - mean) ** 2, 0)
  return count ? { count, mean, std: count > 1 ? Math.sqrt(squares / (count - 1)) : null } : undefined
}

/**
 * Returns the trials with the best first, each with the summary of its setting. A setting with fewer results comes
 * later, because its mean leaves out the seeds that failed or diverged.
 */
export function rankTrials<T extends Trial>(
  { objective, parameters, repeat_over }: Sweep,
  trials: readonly T[],
): { trial: T; summary: OverSeeds | undefined }[] {
  const sign = objective?.goal === 'maximize' ? -1 : 1
  const costOf = (value: number | undefined) => (value === undefined ? Number.MAX_VALUE : sign * value)
  const names = Object.keys(parameters).filter((name) => name !== repeat_over)
  const settings = Map.groupBy(trials, (trial, at) =>
    repeat_over ? JSON.stringify(names.map((name) => trial.parameters?.[name])) : at,
  )
  // A search can draw one setting twice, which gives it no further seeds.
  const resultsOf = (all: readonly T[]) =>
    Array.from(Map.groupBy(all, (trial) => trial.parameters?.[repeat_over ?? '']).values()).flatMap(
      (same) => summaryOf(same.flatMap((trial) => resultOf(trial) ?? []))?.mean ?? [],
    )
  const countOf = (summary: OverSeeds | undefined) => summary?.count ?? 0
  return Array.from(settings.values(), (all) => ({
    all: all.toSorted((a, b) => costOf(resultOf(a)) - costOf(resultOf(b))),
    summary: summaryOf(resultsOf(all)),
  }))
    .sort(
      (a, b) => countOf(b.summary) - countOf(a.summary) || costOf(a.summary?.mean) - costOf(b.summary?.mean),
    )
    .flatMap(({ all, summary }) => all.map((trial) => ({ trial, summary })))
}
