import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { surplus } from '../../../agent/controllers/archivist.ts'
import { holdsResources } from '../../../contract/index.ts'
import { Rng } from '../../../raft/testing/rng.ts'
import { hostsFor, specOf } from '../jobs.ts'
import { Lab } from '../lab.ts'
import { planner } from '../policies.ts'
import type { Check } from './check.ts'

const perSecond = 16
/** The maximum task duration, which gives 95 % GPU utilization. */
const maxSeconds = 14
/** Older workloads are archived, as on a real agent. */
const retainedWorkloads = 5000

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void

function heap(): number {
  collect()
  return process.memoryUsage().heapUsed / 1024 ** 2
}

/** Each simulated second submits, places and finishes tasks. Old workloads are archived every ten seconds. */
function run(seed: number, seconds: number): number {
  const rng = new Rng(seed)
  const lab = new Lab(hostsFor(160))
  const ends = new Map<number, string[]>()
  const shape = {
    owner: 'ana',
    team: null,
    priority: 'normal',
    tasks: 1,
    gpus: 1,
    cpus: 4,
    memoryGib: 16,
    seconds: maxSeconds,
    limit: 60,
  } as const
  let early = 0
  for (let at = 0; at < seconds; at++) {
    lab.now += 1000
    for (const task of ends.get(at) ?? []) lab.end(task)
    ends.delete(at)
    for (let n = 0; n < perSecond; n++) {
      const id = `w${at}x${n}`
      lab.submit(id, specOf({ ...shape, id, at }), 'ana')
    }
    for (const command of planner(lab)) {
      lab.must(command)
      if (command.type !== 'workload.place') throw new Error(`${command.type} has no reason`)
      for (const { task } of command.placements) {
        lab.begin(task)
        const end = at + 5 + rng.int(maxSeconds - 4)
        ends.set(end, [...(ends.get(end) ?? []), task])
      }
    }
    if (at % 10 === 9) lab.must({ type: 'workloads.archive', ids: surplus(lab.state, retainedWorkloads) })
    if (at === Math.floor(seconds / 4)) early = heap()
  }
  const waiting = [...lab.state.tasks.values()].filter(
    ({ state }) => state === 'Accepted' || state === 'Queued',
  )
  if (waiting.length > 10 * perSecond) throw new Error(`${waiting.length} wait in the end`)
  if (![...lab.state.tasks.values()].some(({ state }) => holdsResources(state)))
    throw new Error('nothing runs')
  if (lab.state.tasks.size > 1.2 * retainedWorkloads)
    throw new Error(`${lab.state.tasks.size} tasks are in memory`)
  const late = heap()
  if (seconds >= 3600 && late > 1.1 * early)
    throw new Error(`memory grew from ${early.toFixed(0)} to ${late.toFixed(0)} MiB`)
  return seconds
}

/** Checks that the scheduler keeps up with 16 short tasks per second for a day, without memory growth. */
export const shortTasks: Check = {
  name: 'short-tasks',
  cases: `seconds with ${perSecond} starts each`,
  many: 86_400,
  few: 30,
  run,
}
