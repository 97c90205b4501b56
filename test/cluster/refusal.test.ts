import { once } from 'node:events'
import { createServer } from 'node:net'
import { cp, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { type Agent, Lab } from './lab.ts'

let lab: Lab | undefined
afterEach(async () => {
  await lab?.stop()
  lab = undefined
})

/** Starts an agent that is expected to fail. Returns its exit code and output. */
async function failedStart(agent: Agent, how: string[] = []): Promise<{ code: number; output: string }> {
  const child = agent.spawn(how)
  let output = ''
  child.stderr?.on('data', (chunk: Buffer) => (output += chunk.toString()))
  child.stdout?.on('data', (chunk: Buffer) => (output += chunk.toString()))
  const [code] = (await once(child, 'close')) as [number]
  return { code, output }
}

describe('agent startup checks', () => {
  it("an agent refuses to start with a corrupt or incomplete Raft log, or another cluster's log", async () => {
    const testLab = (lab = await Lab.start({ agents: 1 }))
    const [agent] = testLab.agents
    if (!agent) throw new Error('expected an agent')
    await agent.kill('SIGTERM')
    expect((await failedStart(agent, ['--create'])).output).toContain('already belongs to a cluster')

    const intact = `${agent.data}.whole`
    await cp(agent.data, intact, { recursive: true })
    const restore = async () => {
      await rm(agent.data, { recursive: true })
      await cp(intact, agent.data, { recursive: true })
    }
    const log = join(agent.data, 'log', 'log')

    await rm(join(log, 'CURRENT'))
    const lost = await failedStart(agent)
    expect(lost.code).not.toBe(0)
    expect(lost.output).toMatch(/CURRENT|missing|damaged/i)

    await restore()
    for (const name of await readdir(log))
      if (/\.(log|ldb)$/.test(name)) await writeFile(join(log, name), 'garbage')
    const damaged = await failedStart(agent)
    expect(damaged.code).not.toBe(0)
    expect(damaged.output).toMatch(/cannot be opened|damaged|gap/)
    expect(damaged.output).toContain('hint: Move the data directory away and join again')

    await restore()
    await rm(join(agent.data, 'log'), { recursive: true })
    const other = await Lab.start({ agents: 1 })
    try {
      const [otherAgent] = other.agents
      await otherAgent?.kill('SIGTERM')
      await cp(join(otherAgent?.data ?? '', 'log'), join(agent.data, 'log'), { recursive: true })
    } finally {
      await other.stop()
    }
    const foreign = await failedStart(agent)
    expect(foreign.code).not.toBe(0)
    expect(foreign.output).toMatch(/another|foreign|belongs/i)

    await restore()
    await agent.start()
    expect((await testLab.client().call('nodes.list', {})).items).toHaveLength(1)
  })

  it('an agent explains why it cannot start when its port is in use or its data directory is a file', async () => {
    const testLab = (lab = await Lab.start({ agents: 1 }))
    const [agent] = testLab.agents
    if (!agent) throw new Error('expected an agent')
    await agent.kill('SIGTERM')
    const taken = createServer().listen(agent.tls, '127.0.0.1')
    await once(taken, 'listening')
    try {
      const { code, output } = await failedStart(agent)
      // The service restarts after exit code 1, which helps because the port may soon be free.
      expect(code).toBe(1)
      expect(output).toContain(
        `error: Address 127.0.0.1:${agent.tls} is already in use.\nhint: Stop the agent`,
      )
    } finally {
      taken.close()
    }
    await rename(agent.data, `${agent.data}.away`)
    await writeFile(agent.data, 'not a folder')
    const { code, output } = await failedStart(agent)
    expect(code).toBe(5)
    expect(output).toContain(
      `error: Cannot use ${agent.data} as the data directory: not a directory.\nhint: Set --data to a directory`,
    )
  })

  it('rebuilds a deleted state database from the Raft log', async () => {
    const testLab = (lab = await Lab.start({ agents: 1 }))
    const [agent] = testLab.agents
    if (!agent) throw new Error('expected an agent')
    const { id } = await testLab.submit({ name: 'kept', command: 'true', resources: 'cpu=0.5, memory=64Mi' })
    const before = await testLab.ended(id)
    await agent.kill()
    await rm(join(agent.data, 'state'), { recursive: true })
    await agent.start()
    expect(await testLab.get(id)).toEqual(before)
  })

  it('a node cannot join the cluster with a duplicate node name or a malformed join token', async () => {
    const testLab = (lab = await Lab.start({ agents: 2 }))
    const [first, second] = testLab.agents
    if (!first || !second) throw new Error('expected two agents')
    const { token } = await testLab.client().call('joinTokens.create', {})
    await second.kill('SIGTERM')
    await rm(second.data, { recursive: true })
    const taken = await failedStart(second, ['--join', token])
    expect(taken.output).toContain('host-2')
    expect((await failedStart(second, ['--join', 'nonsense'])).output).toContain('sdcj1')
  })
})
