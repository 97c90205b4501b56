// Compares a cluster after three years with the same cluster after one hundredth of that time.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { longestWait, maxWaitMs } from '../../test/cluster/waits.ts'
import { cliEntry } from '../../test/setup/cli-entry.ts'
import { type Goals, type Row, row } from '../report.ts'
import { oldCluster, run, startCopy } from './cluster.ts'
import { agentStart, backup, idleMemory, joinNode, repairBegins, restore } from './nodes.ts'
import { bytesPerPoint, catchUp, ingest } from './points.ts'
import { findByName, listExperiments, overview, submitToRunning } from './requests.ts'
import { type Site, siteOf } from './site.ts'

type Measure = readonly [name: string, unit: string, sample: (site: Site) => Promise<number[]>]

const compared: Measure[] = [
  ['idle memory', 'MiB', idleMemory],
  ['list experiments', 'ms', listExperiments],
  ['find an old experiment by name', 'ms', findByName],
  ['overview page', 'ms', overview],
  ['submit to running', 'ms', submitToRunning],
  ['ingest', 'points/s', ingest],
  ['bytes written per point', 'bytes', bytesPerPoint],
  ['agent start', 'ms', agentStart],
  ['catch up', 'ms', catchUp],
  ['repair begins', 'ms', repairBegins],
]
/** These copy the whole history, so they have no goal. */
const reported: Measure[] = [
  ['join', 'ms', joinNode],
  ['backup', 'ms', backup],
  ['restore', 'ms', restore],
]

export const ageGoals: Goals = {
  ...Object.fromEntries(compared.map(([name]) => [name, { leastRatio: 0.5 }])),
  'longest wait': { most: maxWaitMs },
}

export interface AgeOptions {
  /** The history of the old cluster, as a share of 200,000 jobs. The peer always has 2,000. */
  readonly scale: number
  /** Parts of the names of the rows to measure, separated by commas. */
  readonly only?: string | undefined
  /** Generates the clusters again, even if they are cached. */
  readonly fresh: boolean
}

/** Returns the rows. The figure of a measurement that has failed is NaN. */
export async function compareAges({ scale, only = '', fresh }: AgeOptions): Promise<Row[]> {
  const measures = [...compared, ...reported].filter(([name]) =>
    only.split(',').some((part) => name.includes(part)),
  )
  const cli = await packagedCli()
  const sources: string[] = []
  for (const one of new Set([0.01, scale])) sources.push(await oldCluster(one, { cli, fresh }))
  if (!measures.length) return []
  // One cluster runs at a time, so that the chores of the old one do not slow its peer down.
  const sides: Map<string, number[]>[] = []
  for (const source of sources) sides.push(await measureAll(source, cli, measures))
  const of = (side: number, name: string) => sides.at(side)?.get(name) ?? [NaN]
  return [
    ...measures.map(([name, unit]) => row(name, unit, of(-1, name), of(0, name), unit !== 'points/s')),
    { ...row('longest wait', 'ms', of(-1, 'longest wait'), of(0, 'longest wait')), ratio: null },
  ]
}

/** An agent that runs from source needs more time and memory to start, which would hide the cost of its history. */
async function packagedCli(): Promise<string> {
  if (process.env['SUBMARINE_TEST_CLI']) return cliEntry
  console.error('Building the agent...')
  const script = join(import.meta.dirname, '../../test/setup/packaged-agent.ts')
  return (await run(process.execPath, [script])).stdout.trim()
}

const asNaN = (error: unknown) => (console.error(error), NaN)

async function measureAll(source: string, cli: string, measures: readonly Measure[]) {
  console.error(`Starting a copy of ${source}...`)
  const lab = await startCopy(source, cli)
  const samples = new Map<string, number[]>()
  try {
    const site = await siteOf(lab, cli)
    const read = () => lab.client(site.follower).call('cluster.get', {})
    const waits = [0]
    const attempt = async (name: string, sample: Measure[2]) => {
      samples.set(name, await sample(site).catch((error: unknown) => [asNaN(error)]))
      if (samples.get(name)?.some((one) => one !== 0))
        console.error(`${name}: ${samples.get(name)?.map(Math.round).join(' ')}`)
    }
    await checkFiles(site)
    for (const [name, , sample] of measures) {
      const work = () =>
        attempt(name, async () => {
          if (!site.spare.running) await site.spare.start()
          return sample(site)
        })
      // A restore destroys the cluster, and reads would change the figures of an idle agent and of the bytes written.
      const isUndisturbed = [restore, idleMemory, bytesPerPoint].includes(sample)
      waits.push(await longestWait(isUndisturbed ? [] : [read], work).catch(asNaN))
    }
    samples.set('longest wait', [Math.max(...waits)])
    return samples
  } finally {
    for (const agent of lab.agents) {
      await agent.kill()
      const warnings = (await agent.log())
        .split('\n')
        .filter((line) => /"level":"(warn|error|fatal)"(?!.*(cannot connect|no leader))/.test(line))
      for (const line of warnings.slice(-5)) console.error(`${agent.name}: ${line.slice(0, 300)}`)
      // Node's own `rm` needs gigabytes of memory for this many files.
      await run('rm', ['-rf', join(agent.data, 'streams'), join(agent.data, 'blobs')])
    }
    await lab.stop()
  }
}

/** Throws unless the agents can read a generated log. */
async function checkFiles({ lab, admin }: Site): Promise<void> {
  const [newest] = (await admin.call('experiments.list', { query: { page_size: 1 } })).items
  assert.ok(newest)
  assert.ok((await lab.logOf(newest.id)).includes(`${newest.name}: epoch 9`))
}
