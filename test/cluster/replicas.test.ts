import { crc32 } from 'node:zlib'
import { join } from 'node:path'
import { Level } from 'level'
import { afterEach, describe, expect, it } from 'vitest'
import { type Agent, eventually, Lab } from './lab.ts'

let lab: Lab | undefined
afterEach(async () => {
  await lab?.stop()
  lab = undefined
})

/** Encodes a value in the format of the state database: CRC-32, then JSON. */
function encode(value: unknown): Buffer {
  const body = Buffer.from(JSON.stringify(value))
  const out = Buffer.alloc(body.length + 4)
  out.writeUInt32BE(crc32(body))
  body.copy(out, 4)
  return out
}
const decode = <T>(value: Buffer) => JSON.parse(value.subarray(4).toString()) as T
const sumOf = (key: string, value: Buffer) => crc32(value, crc32(key))

/** Changes a record of a stopped agent and fixes its checksum. `updateDigest` also fixes the state digest. */
async function tamperWith(
  agent: Agent,
  table: string,
  change: (row: Record<string, unknown>) => object,
  updateDigest: boolean,
): Promise<void> {
  const db = new Level<string, Buffer>(join(agent.data, 'state'), { valueEncoding: 'buffer' })
  const rows = await db.iterator({ gt: `r!${table}!`, lt: `r!${table}!\uffff`, limit: 1 }).all()
  if (!rows.length) throw new Error(`no row of ${table} is on disk`)
  for (const [key, value] of rows) {
    const other = encode(change(decode<Record<string, unknown>>(value)))
    await db.put(key, other)
    const marked = await db.get('m!applied')
    if (!marked) throw new Error('the state has no mark')
    const { digest: before, ...mark } = decode<{ digest: number }>(marked)
    const digest = before - sumOf(key, value) + sumOf(key, other)
    if (updateDigest) await db.put('m!applied', encode({ ...mark, digest }))
  }
  await db.close()
}

const job = { name: 'kept', command: 'true', resources: 'cpu=0.5, memory=64Mi' }
const local = (cluster: Lab, agent: Agent, id: string) =>
  cluster
    .client(agent)
    .call('experiments.get', { params: { experiment: id }, query: { consistency: 'local' } })

async function codes(cluster: Lab): Promise<string[]> {
  return (await cluster.client().call('events.list', { query: { page_size: 1000 } })).items.map(
    ({ code }) => code,
  )
}

describe('diverged state replicas', () => {
  it("detects by checksum that a node's cluster state has diverged, and rebuilds it from a peer", async () => {
    const testLab = (lab = await Lab.start())
    const { id } = await testLab.submit(job)
    await testLab.ended(id)
    const leader = await testLab.leader()
    const victim = testLab.agents.find((agent) => agent !== leader)
    if (!victim) throw new Error('expected another agent')
    await victim.kill('SIGTERM')
    await tamperWith(victim, 'workloads', (row) => ({ ...row, owner: 'nobody' }), true)
    await victim.start()
    await eventually(
      'it has the right state again',
      async () =>
        (await victim.log()).includes('rebuilding the state from another replica') &&
        (await local(testLab, victim, id).catch(() => undefined))?.owner === 'admin',
    )
    await eventually('all nodes report equal state', async () => {
      const { items } = await testLab.client().call('nodes.list', {})
      return items.every((node) => !node.state_differs) && (await codes(testLab)).includes('node.state_equal')
    })
    expect(await codes(testLab)).toContain('node.state_differs')
    await testLab.ended((await testLab.submit({ ...job, name: 'after' })).id)
  }, 300_000)

  it('an agent reports corrupt cluster state on disk and rebuilds it from the local Raft log', async () => {
    const testLab = (lab = await Lab.start({ agents: 1 }))
    const [agent] = testLab.agents
    if (!agent) throw new Error('expected an agent')
    const { id } = await testLab.submit(job)
    const done = await testLab.ended(id)
    // After SIGKILL, a job this short may be in the log only, with no row on disk to alter.
    await agent.kill('SIGTERM')
    await tamperWith(agent, 'workloads', (row) => ({ ...row, owner: 'nobody' }), false)
    await agent.start()
    expect(await testLab.get(id)).toEqual(done)
    await eventually('the node.state_equal event is recorded', async () =>
      (await codes(testLab)).includes('node.state_equal'),
    )
    expect(await agent.log()).toContain('the state on disk is corrupt')
  }, 120_000)
})
