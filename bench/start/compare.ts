import { type Goals, type Row, table } from '../report.ts'
import { type Agents, startAgents } from './agents.ts'
import type { Both } from './both.ts'
import { idleOf, idleRows } from './idle.ts'
import { leaderKilled, nodeKilled } from './losses.ts'
import { openSite } from './site.ts'
import { shortTasks, submitToRunning } from './speed.ts'
import { formSwarm } from './swarm.ts'

export interface Options {
  readonly quick: boolean
  readonly only?: string
}

export const startGoals: Goals = {
  'idle memory per node': { most: 150 },
  'idle cpu per node': { most: 1 },
  'added over bare docker create+start': { most: 30 },
  "share of the bare engines'": { least: 0.95 },
  'leader killed: next submit accepted': { most: 1500 },
  'node killed: task running elsewhere': { most: 12_000 },
}

/** Three agents and a Docker Swarm on the same three engines, sample by sample in turn. */
export async function compareStarts({ quick, only }: Options): Promise<Row[]> {
  const site = await openSite()
  let agents: Agents | undefined
  try {
    const idleMs = quick ? 5_000 : 30_000
    const daemons = () => site.places.map(({ engine }) => engine.pid)
    const before = await idleOf(daemons(), idleMs)
    const swarm = await formSwarm(site)
    const after = await idleOf(daemons(), idleMs)
    agents = await startAgents(site)
    // An agent's program is still being compiled in its first minute, and some of its work comes only once a minute.
    const begun = await idleOf(agents.pids(), idleMs)
    const ours = quick ? begun : await idleOf(agents.pids(), 60_000)
    const both: Both = { site, agents, swarm, quick }
    const rows: Row[] = idleRows({ begun, ours, before, after })
    console.error(table(rows, 'swarm', startGoals))
    for (const { name, measure } of measures)
      if (only === undefined || name.includes(only)) {
        console.error(`… ${name}`)
        const measured = await measure(both)
        console.error(table(measured, 'swarm', startGoals))
        rows.push(...measured)
      }
    return rows
  } finally {
    await agents?.stop()
    await site.stop()
  }
}

const measures: readonly { name: string; measure: (both: Both) => Promise<Row[]> }[] = [
  { name: 'submit to running', measure: submitToRunning },
  { name: '200 short tasks', measure: shortTasks },
  { name: 'leader killed', measure: leaderKilled },
  { name: 'node killed', measure: nodeKilled },
]
