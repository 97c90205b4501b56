import { afterAll, onTestFailed } from 'vitest'
import { isFinal } from '../../contract/index.ts'
import { eventually, Lab, type LabOptions } from './lab.ts'

/**
 * Shares one cluster between the tests of a `describe` block, which saves about two seconds per agent and test.
 * Each test calls the returned function and gets a cluster with all nodes ready and no unfinished experiment.
 * Tests may kill agents, but must not change the membership or damage data. After a failed test the cluster is replaced.
 */
export function sharedLab(options: LabOptions = {}): () => Promise<Lab> {
  let lab: Lab | undefined
  let failed = false
  afterAll(() => lab?.stop())
  return async () => {
    if (failed) {
      await lab?.stop()
      lab = undefined
      failed = false
    }
    onTestFailed(() => void (failed = true))
    if (lab) await restore(lab)
    else lab = await Lab.start(options)
    return lab
  }
}

async function restore(lab: Lab): Promise<void> {
  await Promise.all(lab.agents.filter(({ running }) => !running).map((agent) => agent.start()))
  // A node that was killed a moment ago still counts as ready, so ask each agent for a consistent read.
  for (const agent of lab.agents)
    await eventually(`${agent.name} has caught up`, () =>
      lab
        .client(agent)
        .call('nodes.list', {})
        .catch(() => undefined),
    )
  await lab.ready()
  for (const { id, state } of (await lab.client().call('experiments.list', {})).items) {
    if (!isFinal(state)) await lab.client().call('experiments.stop', { params: { experiment: id } })
    await lab.ended(id)
  }
}
