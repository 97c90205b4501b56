import { hash } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import { eventually, Lab } from './lab.ts'
import { destroy, fullyReplicated, replicaFiles, type Seeded, seedData, verifyData } from './stored-data.ts'

let lab: Lab
let seeded: Seeded[]
beforeAll(async () => {
  lab = await Lab.start({ agents: 5 })
  seeded = await seedData(lab)
  await fullyReplicated(lab)
})
afterAll(() => lab.stop())

async function cli(...args: string[]) {
  const env = { SUBMARINE_ADDRESS: (await lab.leader()).url, SUBMARINE_TOKEN: lab.token }
  return runCli(args, { env, cwd: lab.folder })
}

async function replicaCounts(): Promise<Set<number | undefined>> {
  const all = await Promise.all(seeded.map(({ experiment }) => lab.get(experiment)))
  return new Set(all.flatMap(({ tasks }) => [tasks[0]?.log?.copies, tasks[0]?.artifacts?.copies]))
}

async function underReplicatedMetric(): Promise<number> {
  const headers = { authorization: `Bearer ${lab.token}` }
  const text = await (await fetch(`${(await lab.leader()).url}/metrics`, { headers })).text()
  return Number(/data_at_risk_items\{state="under_replicated"\} (\d+)/.exec(text)?.[1])
}

it('loses nothing when two of five hosts are destroyed one after another, without an admin', async () => {
  await destroy(await lab.leader())
  const { state, nodes } = await lab.client().call('cluster.replication', { query: { consistency: 'local' } })
  expect(state).toBe('under_replicated')
  // The worst second failure is the host that shared the most data with the first.
  const second = lab.agentOf(nodes.sort((a, b) => b.only_replica.items - a.only_replica.items)[0]?.id ?? null)
  expect((await cli('cluster', 'status')).stdout).toMatch(/data .* under-replicated/)
  await eventually('the lost replicas are not counted', async () => (await replicaCounts()).has(1))
  await eventually('the metric shows them', underReplicatedMetric)
  await fullyReplicated(lab)
  await destroy(second)
  await verifyData(lab.client(), seeded)
  await fullyReplicated(lab)
  expect(await replicaCounts()).toEqual(new Set([2]))
  const removed = await cli('node', 'remove', second.name, '--yes')
  expect([removed.code, removed.stderr]).toEqual([0, expect.stringContaining('Stored data is safe')])
  expect(await replicaCounts()).toEqual(new Set([2]))
  expect((await cli('cluster', 'status')).stdout).toContain('fully replicated')
})

it('repairs a flipped bit in a blob that nothing reads', async () => {
  const content = `plot ${seeded[0]?.text}`
  const [file = ''] = await replicaFiles(lab, 'blobs', hash('sha256', content))
  await writeFile(file, content.replace('p', 'q'))
  await eventually('the scrub has repaired it', async () => (await readFile(file, 'utf8')) === content)
  await verifyData(lab.client(), seeded)
})
