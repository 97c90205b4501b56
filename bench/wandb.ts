// One script with the newest wandb client: as a job on a follower of three agents, and as the same job in offline mode.
import assert from 'node:assert/strict'
import { eventually, Lab } from '../test/cluster/lab.ts'
import { newest, wandbBin } from '../test/interop/wandb/programs.ts'
import { alternate, type Goals, type Row, row } from './report.ts'
import { scratchFolder } from './scratch.ts'

export const wandbGoals: Goals = { 'log and finish': { leastRatio: 0.8 } }

const script = (steps: number) => `
import math, time, wandb
run = wandb.init(project="bench")
begun = time.perf_counter()
for step in range(${steps}):
    run.log({f"metric_{at}": math.sin(step + at) for at in range(20)})
run.finish()
print("seconds", time.perf_counter() - begun)`

export async function compareWandb({ quick }: { quick: boolean }): Promise<Row[]> {
  const bin = wandbBin(newest)
  if (!bin) throw new Error('This benchmark needs Python and PyPI.')
  const [rounds, steps] = quick ? [1, 1000] : [5, 10_000]
  const lab = await Lab.start({ folder: (await scratchFolder()).dir })
  try {
    await lab.client().call('nodes.cordon', { params: { node: (await lab.leader()).node }, body: {} })
    let jobs = 0
    const measure = async (env: Record<string, string>) => {
      const command = [`${bin}/python`, '-c', script(steps)]
      const { id } = await lab.submit({ name: `job-${++jobs}`, command, env, resources: 'cpu=2, memory=1Gi' })
      const { state } = await lab.ended(id, 600)
      const log = (await lab.logOf(id)).join('\n')
      assert.equal(state, 'Succeeded', log)
      return Number(/^seconds (.*)/m.exec(log)?.[1])
    }
    const [ours = [], offline = []] = await alternate(rounds, [
      () => measure({}),
      () => measure({ WANDB_MODE: 'offline' }),
    ])
    await eventually('every point has arrived', async () => {
      const { items } = await lab.client().call('runs.search', { body: {} })
      return items.filter(({ metrics }) => metrics['metric_19']?.count === steps).length === rounds + 1
    })
    return [row('log and finish', 's', ours, offline, true)]
  } finally {
    await lab.stop()
  }
}
