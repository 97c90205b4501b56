import { readFile } from 'node:fs/promises'
import { misused, readArguments } from '../setup/arguments.ts'
import { runChecks } from './checks/report.ts'
import { generate, hostsFor, type Job, type Mix, usualMix } from './jobs.ts'
import type { HostSpec } from './lab.ts'
import { type Figures, sizes } from './meter.ts'
import { allocatedAtFullDemand } from './packing.ts'
import { fifo, firstFit, planner } from './policies.ts'
import { Simulation } from './simulation.ts'
import { readHosts, readTrace, TraceError } from './trace.ts'
import { compareSuspension } from './lab-week/compare.ts'

const usage = `Usage: npm run simulate -- --trace FILE.csv --nodes FILE.csv [--weights bio=1,nlp=2]
       npm run simulate -- --generate [--seed 1] [--days 7] [--gpus 64] [--load 0.95] [--limited 0] [--weights …]
       npm run simulate -- --compare [--days 7] [--gpus 64] …       Compare with first fit for seeds 1, 2 and 3
       npm run simulate -- --lab [--seed 1] [--days 7]              Compare stopping idle work with suspending it
       npm run simulate -- --check [NAME…] [--cases N] [--seed 1]   Check scheduler invariants on random cases

See docs/simulate.md for the CSV columns.`

const { positionals, values } = readArguments(usage, {
  trace: { type: 'string' },
  nodes: { type: 'string' },
  generate: { type: 'boolean', default: false },
  seed: { type: 'string', default: '1' },
  days: { type: 'string', default: '7' },
  gpus: { type: 'string', default: '64' },
  load: { type: 'string', default: String(usualMix.load) },
  limited: { type: 'string', default: String(usualMix.limited) },
  compare: { type: 'boolean', default: false },
  weights: { type: 'string', default: '' },
  lab: { type: 'boolean', default: false },
  check: { type: 'boolean', default: false },
  cases: { type: 'string' },
})

function mixOf(seed: number): Mix {
  const limited = Number(values.limited)
  if (!(limited >= 0 && limited <= 1)) misused(`--limited must be from 0 to 1, not ${values.limited}.`, usage)
  return { ...usualMix, seed, days: number('days'), gpus: number('gpus'), load: number('load'), limited }
}

async function inputs(): Promise<{ hosts: HostSpec[]; jobs: Job[] }> {
  if (values.generate) return { hosts: hostsFor(number('gpus')), jobs: generate(mixOf(number('seed'))) }
  if (!values.trace || !values.nodes) return misused('Specify --trace and --nodes, or --generate.', usage)
  try {
    const hosts = readHosts(await readFile(values.nodes, 'utf8'))
    const jobs = readTrace(await readFile(values.trace, 'utf8'))
    if (jobs.some(({ gpus }) => gpus % 1) && !hosts.some(({ shared }) => shared))
      misused(
        'The trace has fractional GPUs, but no node shares its GPUs. Set the column shared to 1.',
        usage,
      )
    return { hosts, jobs }
  } catch (error) {
    if (error instanceof TraceError || (error instanceof Error && 'code' in error))
      return misused(error.message, usage)
    throw error
  }
}

function number(name: 'seed' | 'days' | 'gpus' | 'load' | 'cases'): number {
  const value = Number(values[name])
  if (!(value > 0)) misused(`--${name} must be a positive number, not ${values[name]}.`, usage)
  return value
}

function weightsOf(text: string): Record<string, number> {
  const weights: Record<string, number> = {}
  for (const part of text.split(',').filter(Boolean)) {
    const [team = '', weight] = part.split('=')
    if (!(Number(weight) > 0)) misused(`--weights must be TEAM=NUMBER, not ${part}.`, usage)
    weights[team] = Number(weight)
  }
  return weights
}

const hours = (seconds: number) => `${(seconds / 3600).toFixed(2)} h`
const percent = (part: number) => `${(part * 100).toFixed(1)} %`

function rows(figures: Figures): [string, string][] {
  return [
    ['utilisation of the GPUs', percent(figures.utilisation)],
    ...sizes.map((size): [string, string] => {
      const { n, mean, p95 } = figures.waits.get(size) ?? { n: 0, mean: 0, p95: 0 }
      return [`wait, ${size} (${n}): mean / p95`, `${hours(mean)} / ${hours(p95)}`]
    }),
    ['wait, all: mean', hours(figures.meanWait)],
    ['longest wait', hours(figures.longestWait)],
    ['bounded slowdown', figures.boundedSlowdown.toFixed(2)],
    ['fairness error', percent(figures.fairnessError)],
    ['fairness index (Jain)', figures.jain.toFixed(3)],
    ['fragmentation of free GPUs', percent(figures.fragmentation)],
    ['idle GPUs while work waited', percent(figures.idleWhileWaiting)],
    ['preempted GPU-hours', figures.preemptedGpuHours.toFixed(1)],
    ['decisions a second', figures.decisionsPerSecond.toFixed(0)],
    ['not finished', String(figures.unfinished)],
  ]
}

function comparison(mix: Mix): string[][] {
  const hosts = hostsFor(mix.gpus)
  const jobs = generate(mix)
  const runs = [
    { name: 'first fit', policy: firstFit, jobs },
    { name: 'planner', policy: planner, jobs },
    {
      name: 'planner, one user',
      policy: planner,
      jobs: jobs.map((job): Job => ({ ...job, owner: 'user', team: null, priority: 'normal' })),
    },
  ]
  return runs.map(({ name, ...run }) => {
    const { longestWait, largeWait, utilisation } = new Simulation({ hosts, ...run }).run().figures()
    const allocated = percent(allocatedAtFullDemand(mix, run.policy))
    return [
      `seed ${mix.seed}, ${name}`,
      hours(longestWait),
      hours(largeWait),
      percent(utilisation),
      allocated,
    ]
  })
}

if (values.compare) {
  printTable([
    ['', 'longest wait', 'mean wait, 8+ GPUs', 'utilisation', 'shared GPUs allocated'],
    ...[1, 2, 3].flatMap((seed) => comparison(mixOf(seed))),
  ])
  process.exit(0)
}
if (values.lab) {
  printTable(compareSuspension(number('seed'), number('days')))
  process.exit(0)
}
if (values.check) {
  const cases = values.cases === undefined ? {} : { cases: number('cases') }
  process.exit(runChecks({ names: positionals, seed: number('seed'), ...cases }, usage) ? 0 : 1)
}
const { hosts, jobs } = await inputs()
const weights = weightsOf(values.weights)
const gpus = hosts.reduce((sum, host) => sum + host.gpus, 0)
console.log(`${jobs.length} jobs on ${hosts.length} nodes with ${gpus} GPUs`)
const columns = Object.entries({ planner, FIFO: fifo, 'first fit': firstFit }).map(([name, policy]) => ({
  name,
  rows: rows(new Simulation({ hosts, jobs, policy, weights }).run().figures(weights)),
}))
printTable([
  ['', ...columns.map(({ name }) => name)],
  ...(columns[0]?.rows ?? []).map(([title], at) => [
    title,
    ...columns.map((column) => column.rows[at]?.[1] ?? ''),
  ]),
])

function printTable(lines: readonly string[][]): void {
  const widths = lines[0]?.map((_, at) => Math.max(...lines.map((line) => line[at]?.length ?? 0))) ?? []
  for (const line of lines)
    console.log(
      line.map((cell, at) => (at ? cell.padStart(widths[at] ?? 0) : cell.padEnd(widths[at] ?? 0))).join('  '),
    )
}
