import { appendFile } from 'node:fs/promises'
import { describe, expect, it } from 'vitest'
import { needs } from '../setup/needs.ts'
import { neverSucceeded, violationsOf } from './activity.ts'
import { runChaos } from './chaos.ts'
import { deployment } from './endpoints.ts'
import { faults } from './faults.ts'
import { Fleet } from './fleet.ts'
import { Tally } from './outcome.ts'
import { keep } from './report.ts'

/** Corrupts the acknowledged data of each activity, so that its checker must fail. */
async function sabotage(fleet: Fleet): Promise<void> {
  const client = fleet.client(await fleet.leader(), 60_000)
  await client.call('endpoints.put', { params: { endpoint: 'endpoint-0' }, body: deployment('other') })
  for (const { id: notebook } of (await client.call('notebooks.list', {})).items)
    await client.call('notebooks.delete', { params: { notebook } })
  await appendFile(`${fleet.folder}/pipeline-1.first`, 'exp-other 1\n')
  await appendFile(`${fleet.folder}/outputs-1.sums`, 'abc  other.pt\n')
  const metrics = [{ key: 'loss', step: 0, time: 7, value: 0 }]
  for (const { id: run } of (await client.call('runs.search', { body: { projects: ['chaos'] } })).items)
    await client.call('runs.log', { params: { run }, body: { metrics } })
}

describe('three agents under every kind of fault', needs.chaos, () => {
  it('loses no acknowledged write, runs no task twice and stays linearizable under faults', async () => {
    const lines: string[] = []
    const fleet = await Fleet.start(3)
    try {
      const report = await runChaos(fleet, { agents: 3, seed: 1, say: (line) => lines.push(line) })
      const where = report.verdict === 'ok' ? '' : `kept in ${await keep(fleet, report)}\n`
      expect(report.wrong, `${where}${lines.join('\n')}`).toEqual([])
      expect(report.verdict).toBe('ok')
      expect([...report.faults.keys()].toSorted()).toEqual(Object.keys(faults).toSorted())
      for (const kind of ['read', 'submit', 'write', 'write over a version'])
        expect(report.tally.kinds.get(kind)?.ok, kind).toBeGreaterThan(0)
      expect(report.elections).toBeGreaterThan(0)

      // Each checker can fail.
      expect(neverSucceeded(report.activities, new Tally())).toContain('notebook save')
      await sabotage(fleet)
      const found = await Promise.all(report.activities.map((activity) => violationsOf(activity, 0)))
      expect(found.map(([first]) => first)).toEqual([
        expect.stringMatching(/^endpoint-0 v\d+ was acknowledged, but/),
        expect.stringContaining('has lost notes-'),
        expect.stringContaining('pipeline-1.first was created or started twice'),
        'host-1 has [0,0] at step 0 of run-1',
        expect.stringContaining('has lost other.pt'),
      ])
    } finally {
      await fleet.stop()
      await fleet.removeFolder()
    }
  }, 1_200_000)
})
