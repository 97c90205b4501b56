import { hash } from 'node:crypto'
import { misused, readArguments } from '../setup/arguments.ts'
import { hunt } from './command.ts'
import { replaceHost } from './host.ts'
import { plant, readMutations } from './mutants.ts'
import { scenarios } from './scenarios.ts'

const usage = `Usage:
  npm run sim:store -- --seeds N [--from S]             Simulate N seeds, and stop at the first failure
  npm run sim:store -- --seed S                         Replay one seed, and print its steps
  npm run sim:store -- --scenarios                      Replay the faults that were found earlier
  npm run sim:store -- --mutations [NAME…] [--seeds N]  Plant each bug, and simulate until a seed detects it

Options:
  --plant NAME  Simulate with one planted bug`

const { values, positionals } = readArguments(usage, {
  seeds: { type: 'string' },
  from: { type: 'string', default: '1' },
  seed: { type: 'string' },
  plant: { type: 'string' },
  scenarios: { type: 'boolean', default: false },
  mutations: { type: 'boolean', default: false },
})

function positive(name: 'seeds' | 'from' | 'seed'): number {
  const number = Number(values[name])
  if (Number.isSafeInteger(number) && number > 0) return number
  return misused(`--${name} must be a positive integer, not ${values[name]}.`, usage)
}

const mutationNamed = (name: string) =>
  readMutations().find((one) => one.name === name) ?? misused(`There is no planted bug ${name}.`, usage)

/** The product must be loaded after the host has been replaced. */
function load() {
  if (values.plant) plant(mutationNamed(values.plant))
  replaceHost()
  return import('./run.ts')
}

async function simulateSeeds(from: number, count: number): Promise<boolean> {
  const { runSeed } = await load()
  const began = performance.now()
  const successes = new Map<string, number>()
  for (let seed = from; seed < from + count; seed++) {
    const { violations, steps, ...outcome } = await runSeed(seed)
    const [failure] = violations
    if (failure ?? values.seed) console.log([...steps, ...violations].join('\n'))
    if (failure) {
      const options = values.plant ? ` --plant ${values.plant}` : ''
      console.log(`Seed ${seed} failed: ${failure}\nReplay it: npm run sim:store -- --seed ${seed}${options}`)
      return false
    }
    for (const kind of outcome.successes) successes.set(kind, (successes.get(kind) ?? 0) + 1)
    if (seed === from + count - 1)
      console.log(`Steps of seed ${seed}: ${hash('sha256', steps.join()).slice(0, 16)}`)
    else if (seed % 100 === 0) console.log(`Seed ${seed} is done.`)
  }
  console.log(`Completed: ${Array.from(successes, ([kind, number]) => `${number} ${kind}`).join(', ')}`)
  const seconds = ((performance.now() - began) / 1000).toFixed(1)
  console.log(`No fault in ${count} seeds, ${seconds} s`)
  return true
}

async function replayScenarios(): Promise<boolean> {
  const { simulate } = await load()
  for (const [at, [name, scenario]] of Object.entries(scenarios).entries()) {
    const { steps, violations } = await simulate(at, scenario)
    console.log(
      violations.length ? [...steps, ...violations, `Failed: ${name}`].join('\n') : `Passed: ${name}`,
    )
    if (violations.length) return false
  }
  return true
}

function huntMutations(): boolean {
  const seeds = values.seeds === undefined ? 1000 : positive('seeds')
  const mutations = positionals.length ? positionals.map(mutationNamed) : readMutations()
  const found = mutations.filter(({ name, bug, source }) => {
    const failure = hunt(name, seeds)
    console.log(`${name}: ${bug} (${source})\n  ${failure ?? 'NOT FOUND'}`)
    return failure
  })
  console.log(`${found.length} of ${mutations.length} planted bugs found within ${seeds} seeds`)
  return found.length === mutations.length
}

function run(): Promise<boolean> | boolean {
  if (values.mutations) return huntMutations()
  if (values.scenarios) return replayScenarios()
  if (values.seed !== undefined) return simulateSeeds(positive('seed'), 1)
  if (values.seeds !== undefined) return simulateSeeds(positive('from'), positive('seeds'))
  return misused('Specify --seeds, --seed, --scenarios or --mutations.', usage)
}

process.exitCode = (await run()) ? 0 : 1
