import { misused } from '../../setup/arguments.ts'
import { checks } from './all.ts'
import { type Check, tryCases } from './check.ts'

export interface CheckOptions {
  /** All of them when none is named. */
  readonly names: readonly string[]
  /** Of each; absent: as many as each is meant to have. */
  readonly cases?: number
  readonly seed: number
}

/** Prints what each check found; false when any found something. */
export function runChecks({ names, cases, seed }: CheckOptions, usage: string): boolean {
  const unknown = names.find((name) => !checks.some((check) => check.name === name))
  if (unknown !== undefined)
    misused(
      `Unknown check ${unknown}. Available checks: ${checks.map(({ name }) => name).join(', ')}.`,
      usage,
    )
  // Rules refuse by throwing, millions of times.
  Error.stackTraceLimit = 0
  const chosen = names.length ? checks.filter(({ name }) => names.includes(name)) : checks
  return chosen.map((check) => runCheck(check, cases ?? check.many, seed)).every(Boolean)
}

const everyMs = 60_000

function runCheck(check: Check, atLeast: number, first: number): boolean {
  const begun = process.cpuUsage()
  let told = performance.now()
  const { tried, seeds, wrong } = tryCases(check, atLeast, first, (sofar) => {
    if (performance.now() - told < everyMs) return
    told = performance.now()
    console.log(`${check.name}: ${sofar} of ${atLeast}`)
  })
  const { user, system } = process.cpuUsage(begun)
  for (const { seed, what } of wrong)
    console.log(
      `${check.name}: ${what}\n  again: npm run simulate -- --check ${check.name} --seed ${seed} --cases 1`,
    )
  const found = wrong.length ? `${wrong.length} wrong` : 'none wrong'
  const spent = ((user + system) / 1e6).toFixed(0)
  console.log(`${check.name}: ${tried} ${check.cases} (${seeds} seeds, ${spent} s of CPU), ${found}`)
  return wrong.length === 0
}
