import { randomInt } from 'node:crypto'
import { misused, readArguments } from '../setup/arguments.ts'
import { needs } from '../setup/needs.ts'
import { type ChaosOptions, runChaos } from './chaos.ts'
import { Fleet } from './fleet.ts'
import { killDuringGangs, wrongGangs } from './gangs.ts'
import { describeReport, keep } from './report.ts'

const USAGE = `Usage:
  npm run chaos -- [--minutes 10] [--seed S] [--agents 1-5] [--out DIR]   Inject random faults for this duration
  npm run chaos -- --once [--seed S] [--agents 1-5]                       Inject each kind of fault once
  npm run chaos -- --gangs N                                              Kill the leader at N points during gang placement`

const { values } = readArguments(USAGE, {
  minutes: { type: 'string', default: '10' },
  seed: { type: 'string' },
  agents: { type: 'string', default: '3' },
  once: { type: 'boolean', default: false },
  gangs: { type: 'string' },
  out: { type: 'string' },
})

function readOptions(): ChaosOptions {
  const agents = Number(values.agents)
  if (![1, 2, 3, 4, 5].includes(agents))
    return misused(`--agents must be from 1 to 5, not ${values.agents}.`, USAGE)
  const minutes = Number(values.minutes)
  if (!(minutes > 0)) return misused(`--minutes must be a positive number, not ${values.minutes}.`, USAGE)
  const seed = values.seed === undefined ? randomInt(1e9) : Number(values.seed)
  if (!Number.isSafeInteger(seed)) return misused(`--seed must be an integer, not ${values.seed}.`, USAGE)
  const say = (line: string) => console.log(line)
  return { agents, seed, say, ...(values.once ? {} : { seconds: minutes * 60 }) }
}

if (values.gangs !== undefined) await runGangs(Number(values.gangs))
else await runFaults()

/** Spreads the kills over 60 ms, the time that placement takes on an idle machine. */
async function runGangs(points: number) {
  if (!Number.isSafeInteger(points) || points < 1)
    return misused(`--gangs must be a positive integer, not ${values.gangs}.`, USAGE)
  const outcomes = await killDuringGangs(points, 60, (line) => console.log(line))
  const wrong = wrongGangs(outcomes)
  const times = outcomes.map(({ resumed }) => resumed).toSorted((a, b) => a - b)
  const of = (share: number) => times[Math.floor((times.length - 1) * share)]?.toFixed(0)
  console.log(
    `\n${outcomes.length} gangs, all of it placed after ${of(0.5)} ms (median), ${of(1)} ms at most`,
  )
  console.log(wrong.length === 0 ? 'ok' : wrong.join('\n'))
  process.exitCode = wrong.length === 0 ? 0 : 1
}

async function runFaults() {
  const { meta } = needs.chaos
  if (meta) throw new Error(`chaos needs ${meta.lacking.what}: ${meta.lacking.remedy}`)
  const options = readOptions()
  const length = values.once ? '--once' : `--minutes ${values.minutes}`
  const repeat = `npm run chaos -- ${length} --seed ${options.seed} --agents ${options.agents}`
  console.log(`${repeat}\nstarting ${options.agents} agents`)
  const fleet = await Fleet.start(options.agents)
  try {
    const report = await runChaos(fleet, options)
    const text = describeReport(report)
    console.log(text)
    if (report.verdict !== 'ok') {
      console.log(`Report saved in ${await keep(fleet, report, values.out)}\nTo reproduce: ${repeat}`)
      process.exitCode = 1
    }
  } catch (error) {
    console.log(`Logs saved in ${await keep(fleet, undefined, values.out)}`)
    throw error
  } finally {
    await fleet.stop()
    await fleet.removeFolder()
  }
}
