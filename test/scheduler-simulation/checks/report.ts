import { misused } from '../../setup/arguments.ts'
import { checks } from './all.ts'
import { type Check, tryCases } from './check.ts'

export interface CheckOptions {
  /** The checks to run. An empty list selects all. */
  readonly names: readonly string[]
  /** The number of cases per check. The default is each check's `many`. */
  readonly cases?: number
  readonly seed: number
}

/** Runs the checks and prints their results. Returns whether all passed. */
export function runChecks({ names, cases, seed }: CheckOptions, usage: string): boolean {
  const unknown = names.find((name) => !checks.some((check) => check.name === name))
  if (unknown !== undefined)
    misused(
      `Unknown check ${unknown}. Available checks: ${checks.map(({ name }) => name).join(', ')}.`,
      usage,
    )
  // The rules throw millions of errors, and stack traces are slow.
  Error.stackTraceLimit = 0
  const chosen = names.length ? checks.filter(({ name }) => names.includes(name)) : checks
  return chosen.map((check) => runCheck(check, cases ?? check.many, seed)).every(Boolean)
}

const everyMs = 60_000

function runCheck(check: Check, atLeast: number, first: number): boolean {
  const begun = process.cpuUsage()
  let lastPrinted = performance.now()
  const { tried, seeds, wrong } = tryCases(check, atLeast, first, (sofar) => {
    if (performance.now() - lastPrinted < everyMs) return
    lastPrinted = performance.now()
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
