import { once } from 'node:events'
import { readdir, readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { connect } from 'node:tls'
import { afterEach, describe, expect, it } from 'vitest'
import { alpn } from '../../agent/peers/tls.ts'
import { isAlive } from '../../agent/node/host/proc.ts'
import { type Agent, eventually, Lab } from './lab.ts'

let lab: Lab | undefined
afterEach(async () => {
  await lab?.stop()
  lab = undefined
})

const endless = (name: string) => ({ name, command: 'sleep 600', resources: 'cpu=0.5, memory=64Mi' })

const remove = (cluster: Lab, agent: Agent, force: '0' | '1' = '0') =>
  cluster.client().call('nodes.remove', { params: { node: agent.name }, query: { force } })

/** Voters and learners as the cluster shows them, by name. */
async function roles(cluster: Lab): Promise<Record<string, string>> {
  const { members } = await cluster.client().call('cluster.get', {})
  return Object.fromEntries(members.map(({ name, role }) => [name, role]))
}

/** Starts an agent that is expected to fail. Returns its exit code and stderr. */
async function failedStart(agent: Agent, how: string[] = []): Promise<{ code: number; output: string }> {
  const child = agent.spawn(how)
  let output = ''
  child.stderr?.on('data', (chunk: Buffer) => (output += chunk.toString()))
  const [code] = (await once(child, 'close')) as [number]
  return { code, output }
}

/** Connects with the stolen certificate and key of another node. Returns the response for each protocol. */
async function probeWithStolenKey(thief: Agent, at: Agent): Promise<Record<string, string>> {
  const file = (name: string) => readFile(join(thief.data, 'tls', name))
  const credentials = { ca: await file('ca.pem'), cert: await file('node.pem'), key: await file('node.key') }
  const probe = async (protocol: string, line = '') => {
    const socket = connect({
      port: at.tls,
      host: '127.0.0.1',
      ...credentials,
      ALPNProtocols: [protocol],
      checkServerIdentity: () => undefined,
    })
    await once(socket, 'secureConnect')
    socket.write(line)
    return text(socket).catch((error: unknown) => String((error as NodeJS.ErrnoException).code))
  }
  return {
    raft: await probe(alpn.raft),
    snapshot: await probe(alpn.snapshot),
    peer: await probe(alpn.peer, 'GET /blobs/x HTTP/1.1\r\nhost: node-1\r\nconnection: close\r\n\r\n'),
    renewal: await probe(alpn.renew),
  }
}

const ended = (agent: Agent) => eventually(`${agent.name} ends`, () => !agent.running)

describe('node removal', () => {
  it('refuses to remove a node that runs tasks or is needed for the quorum', async () => {
    const testLab = (lab = await Lab.start())
    const { id } = await testLab.submit(endless('held'))
    const running = await testLab.until(id, ({ state }) => state === 'Running')
    const taskAgent = testLab.agentOf(running.tasks[0]?.node ?? null)
    await expect(remove(testLab, taskAgent)).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringContaining(`${taskAgent.name} is running ${id}-worker-0`) as string,
      hint: expect.stringContaining('--force') as string,
    })
    const [unreachable, other] = testLab.agents.filter((agent) => agent !== taskAgent) as [Agent, Agent]
    await unreachable.kill()
    await eventually('the node is marked unreachable', async () => {
      const node = await testLab.client().call('nodes.get', { params: { node: unreachable.name } })
      return node.liveness === 'unreachable'
    })
    await expect(remove(testLab, other)).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringMatching(
        new RegExp(
          `1 of 3 voters would be reachable, and 2 are required. Unreachable: ${unreachable.name} for \\d+s`,
        ),
      ) as string,
    })
    await remove(testLab, unreachable)
    expect(Object.keys(await roles(testLab))).toHaveLength(2)
  })

  it('attack: a force-removed node loses its tasks, stops, and has its certificate rejected', async () => {
    const testLab = (lab = await Lab.start({ agents: 4 }))
    const { id } = await testLab.submit(endless('lost'))
    const running = await testLab.until(id, ({ state }) => state === 'Running')
    const agent = testLab.agentOf(running.tasks[0]?.node ?? null)
    const processes = await agent.processes()
    expect(processes.map(isAlive)).toEqual([true])
    await remove(testLab, agent, '1')
    expect(await testLab.get(id)).toMatchObject({ state: 'Failed', reason: { code: 'node_removed' } })
    await ended(agent)
    expect(await agent.log()).toContain(`Node ${agent.name} (${agent.node}) was removed from cluster lab.`)
    expect(processes.map(isAlive)).toEqual([false])
    const again = await failedStart(agent)
    expect(again.code).toBe(5)
    expect(again.output).toContain('was removed from cluster lab')
    expect(again.output).toContain(`mv ${agent.data} ${agent.data}.old`)
    await eventually('three others vote', async () => {
      const now = await roles(testLab)
      return Object.keys(now).length === 3 && Object.values(now).every((role) => role === 'voter')
    })
    for (const other of testLab.agents.filter((one) => one !== agent))
      expect(await probeWithStolenKey(agent, other)).toEqual({
        raft: expect.stringMatching(/^(ECONNRESET)?$/) as string,
        snapshot: expect.stringMatching(/^(ECONNRESET)?$/) as string,
        peer: expect.stringContaining('"code":"removed"') as string,
        renewal: expect.stringContaining('is not in the cluster') as string,
      })
    const { items } = await testLab.client().call('events.list', {})
    expect(items.filter(({ code }) => code === 'node.removed').map(({ message }) => message)).toEqual([
      `admin removed node ${agent.name}`,
    ])
  })

  it('lets an admin remove the leader or an offline node from the cluster, but not the last node', async () => {
    const testLab = (lab = await Lab.start())
    const leader = await testLab.leader()
    await remove(testLab, leader)
    await ended(leader)
    // A cluster of two nodes has one voter.
    await eventually('only one node is a voter', async () => {
      const now = Object.values(await roles(testLab)).toSorted()
      return now.join() === 'learner,voter'
    })
    const [first, second] = testLab.agents.filter((agent) => agent !== leader) as [Agent, Agent]
    const offline = (await testLab.leader()) === first ? second : first
    await offline.kill()
    await remove(testLab, offline)
    const { code, output } = await failedStart(offline)
    expect(code).toBe(5)
    expect(output).toContain(`${offline.name} (${offline.node}) was removed from cluster lab`)
    // The last node keeps working alone.
    await testLab.submit(endless('alone'))
    await expect(remove(testLab, await testLab.leader(), '1')).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringContaining('is the only node of the cluster') as string,
    })
  })
})

describe('unreachable nodes', () => {
  it('marks an unreachable node and its tasks, and records events for its loss and return', async () => {
    const testLab = (lab = await Lab.start())
    const { id } = await testLab.submit(endless('held'))
    const running = await testLab.until(id, ({ state }) => state === 'Running')
    const taskAgent = testLab.agentOf(running.tasks[0]?.node ?? null)
    const codes = async () =>
      (await testLab.client().call('events.list', {})).items
        .map(({ code, message }) => `${code}: ${message}`)
        .toReversed()
    const oldLeader = await testLab.leader()
    await taskAgent.kill()
    const unreachable = await testLab.until(id, ({ tasks }) => tasks[0]?.node_unreachable_since !== null)
    expect(unreachable).toMatchObject({ state: 'Running', tasks: [{ node_name: taskAgent.name }] })
    const since = unreachable.tasks[0]?.node_unreachable_since
    const node = await testLab.client().call('nodes.get', { params: { node: taskAgent.name } })
    expect(node).toMatchObject({ liveness: 'unreachable', unreachable_since: since })
    await taskAgent.start()
    await testLab.until(id, ({ tasks }) => tasks[0]?.node_unreachable_since === null)
    const events = await codes()
    expect(events.filter((line) => line.startsWith(`node.unreachable: ${taskAgent.name}`))).toEqual([
      `node.unreachable: ${taskAgent.name} has been unreachable since ${since}`,
    ])
    expect(events.filter((line) => line.startsWith(`node.returned: ${taskAgent.name}`))).toHaveLength(1)
    if (oldLeader === taskAgent)
      expect(events.filter((line) => line.startsWith('cluster.leader_changed'))[0]).toContain(
        `(previously ${oldLeader.name})`,
      )
  })
})

describe('a node with a corrupt Raft log', () => {
  it('prints recovery steps for a corrupt Raft log, and lets the node rejoin as a voter', async () => {
    const testLab = (lab = await Lab.start())
    const { id } = await testLab.submit(endless('goes-on'))
    const running = await testLab.until(id, ({ state }) => state === 'Running')
    const taskAgent = testLab.agentOf(running.tasks[0]?.node ?? null)
    const leader = await testLab.leader()
    const damaged = testLab.agents.find((agent) => agent !== taskAgent && agent !== leader) ?? leader
    await damaged.kill()
    const log = join(damaged.data, 'log', 'log')
    for (const name of await readdir(log))
      if (/\.(log|ldb)$/.test(name)) await writeFile(join(log, name), 'garbage')

    const { code, output } = await failedStart(damaged)
    expect(code).not.toBe(0)
    for (const command of [
      `submarine node remove ${damaged.name}    #`,
      'submarine cluster token    #',
      `mv ${damaged.data} ${damaged.data}.old`,
      `submarine agent start --data ${damaged.data} --name ${damaged.name} --join TOKEN    #`,
    ])
      expect(output).toContain(command)

    await rename(damaged.data, `${damaged.data}.old`)
    const { token } = await testLab.client().call('joinTokens.create', {})
    const taken = await failedStart(damaged, ['--join', token])
    expect(taken.output).toContain(`A node named ${damaged.name} already exists`)
    expect(taken.output).toContain(`submarine node remove ${damaged.name}`)

    const before = damaged.node
    await remove(testLab, damaged)
    await testLab.join(damaged)
    expect(damaged.node).not.toBe(before)
    await testLab.ready()
    const { members } = await testLab.client().call('cluster.get', {})
    expect(members.map(({ name, role }) => [name, role]).toSorted()).toEqual(
      testLab.agents.map(({ name }) => [name, 'voter']),
    )
    const caughtUp = await testLab.client(damaged).call('experiments.get', { params: { experiment: id } })
    expect(caughtUp).toMatchObject({ state: 'Running', tasks: [{ attempt: 1 }] })
  })
})

describe('voters', () => {
  it('an agent transfers Raft leadership before a graceful shutdown', async () => {
    const testLab = (lab = await Lab.start())
    const leader = await testLab.leader()
    const before = (await testLab.client().call('cluster.get', {})).term
    await leader.kill('SIGTERM')
    const [, successor] = /transferred leadership to (host-\d)/.exec(await leader.log()) ?? []
    const next = testLab.agents.find(({ name }) => name === successor)
    if (!next) throw new Error(`nobody was named:\n${await leader.log()}`)
    // No wait is needed, because the new leader took over before the old one exited.
    const now = await testLab.client(next).call('cluster.get', { query: { consistency: 'local' } })
    expect([now.leader, now.term]).toEqual([next.node, before + 1])
    await testLab.client(next).call('joinTokens.create', {})
  })

  it('replaces a Raft voter that stays unreachable with a non-voting node', async () => {
    const testLab = (lab = await Lab.start({ agents: 4, args: ['--replace-voter-after', '3s'] }))
    const before = await roles(testLab)
    const leader = await testLab.leader()
    const unreachable = testLab.agents.find((agent) => agent !== leader && before[agent.name] === 'voter')
    const learner = Object.keys(before).find((name) => before[name] === 'learner')
    if (!unreachable || !learner) throw new Error(`expected a voter and a learner: ${JSON.stringify(before)}`)
    await unreachable.kill()
    const after = { ...before, [unreachable.name]: 'learner', [learner]: 'voter' }
    await eventually(
      'it is replaced',
      async () => JSON.stringify(await roles(testLab)) === JSON.stringify(after),
    )
    await unreachable.start()
    await testLab.ready()
    expect(await roles(testLab)).toEqual(after)
  })

  it('uses five voters for five nodes, and three voters for three or four nodes', async () => {
    const testLab = (lab = await Lab.start({ agents: 5 }))
    expect(Object.values(await roles(testLab))).toEqual(Array.from({ length: 5 }, () => 'voter'))
    for (const hosts of [4, 3]) {
      const leader = await testLab.leader()
      const leaving = testLab.agents.find((agent) => agent.running && agent !== leader)
      if (!leaving) throw new Error('expected another than the leader')
      await remove(testLab, leaving)
      await ended(leaving)
      await eventually(`three of ${hosts} vote`, async () => {
        const now = Object.values(await roles(testLab))
        return now.length === hosts && now.filter((role) => role === 'voter').length === 3
      })
    }
  })
})
