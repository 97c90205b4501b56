import { afterEach, describe, expect, it } from 'vitest'
import { isAlive, isStopped } from '../../agent/node/host/proc.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import type { Experiment, ExperimentInput } from '../../contract/index.ts'
import { type Agent, eventually, Lab } from './lab.ts'

let lab: Lab | undefined
afterEach(async () => {
  await lab?.stop()
  lab = undefined
})

const endless = (name: string, more: Partial<ExperimentInput> = {}): ExperimentInput => ({
  name,
  command: 'sleep 600',
  resources: 'cpu=0.5, memory=64Mi',
  grace: 1,
  ...more,
})
const running = (experiment: Experiment) => experiment.tasks.every(({ state }) => state === 'Running')

/** Submits an experiment, waits until it runs on this node, and returns its ID. */
async function submitTo(testLab: Lab, agent: Agent, spec: ExperimentInput): Promise<string> {
  const { id } = await testLab.submit({ ...spec, affinities: [`node = ${agent.name} weight 100`] })
  const { tasks } = await testLab.until(id, running)
  expect(tasks[0]?.node).toBe(agent.node)
  return id
}

const unreachable = (testLab: Lab, agent: Agent) =>
  eventually('the node is marked unreachable', async () => {
    const { unreachable_since } = await testLab.client().call('nodes.get', { params: { node: agent.node } })
    return unreachable_since !== null
  })

async function follower(testLab: Lab): Promise<Agent> {
  const leader = await testLab.leader()
  return testLab.agents.find((agent) => agent !== leader) as Agent
}

describe('tasks on an unreachable node', () => {
  it('fails or retries the tasks of an unreachable node only after `node confirm-down`', async () => {
    const testLab = (lab = await Lab.start())
    const lostAgent = await follower(testLab)
    const once = await submitTo(testLab, lostAgent, endless('once'))
    const again = await submitTo(testLab, lostAgent, endless('again', { retries: 1, loss_policy: 'hold' }))
    const params = { node: lostAgent.node }
    await expect(testLab.client().call('nodes.confirm_down', { params })).rejects.toMatchObject({
      code: 'conflict',
    })
    await lostAgent.kill()
    const orphans = await lostAgent.processes()
    await unreachable(testLab, lostAgent)
    expect((await testLab.get(once)).state).toBe('Running')
    const env = { SUBMARINE_ADDRESS: (await testLab.leader()).url, SUBMARINE_TOKEN: testLab.token }
    const { stdout } = await runCli(['experiment', 'why', once], { env })
    expect(stdout).toContain(`submarine node confirm-down ${lostAgent.name}`)
    await testLab.client().call('nodes.confirm_down', { params })
    expect(await testLab.get(once)).toMatchObject({ state: 'Failed', reason: { code: 'node_down' } })
    const moved = await testLab.until(again, (now) => running(now) && now.tasks[0]?.attempt === 2)
    expect(moved.tasks[0]?.node).not.toBe(lostAgent.node)
    const { items } = await testLab.client().call('events.list', {})
    expect(items.find(({ code }) => code === 'node.confirmed_down')).toMatchObject({ actor: 'user:admin' })
    // The host was not really down. Its agent kills the orphaned tasks when it restarts.
    expect(orphans.map(isAlive)).toEqual([true, true])
    await lostAgent.start()
    await eventually('the node kills its orphaned tasks', () => !orphans.some(isAlive))
    expect((await testLab.get(again)).tasks[0]).toMatchObject({ state: 'Running', attempt: 2 })
  })

  it.each(['follower', 'leader'])(
    'reschedules a task at once when its node (the %s) dies, if its loss_policy is "replace-now"',
    async (role) => {
      const testLab = (lab = await Lab.start())
      const lostAgent = role === 'leader' ? await testLab.leader() : await follower(testLab)
      const id = await submitTo(testLab, lostAgent, endless('now', { loss_policy: 'replace-now' }))
      const from = Date.now()
      await lostAgent.kill()
      const moved = await testLab.until(id, (now) => running(now) && now.tasks[0]?.attempt === 2)
      const [task] = moved.tasks
      const took = Date.parse(task?.started_at ?? '') - from
      process.stderr.write(`replace-now, the ${role} died: it runs elsewhere after ${took} ms\n`)
      expect(task?.node).not.toBe(lostAgent.node)
      expect(task?.past?.[0]?.reason).toMatchObject({
        code: 'node_lost',
        message: expect.stringContaining('may keep running there') as string,
      })
    },
  )
})

describe('task leases', () => {
  it('a node without a quorum pauses only the tasks with a lease, and resumes them after its own restart', async () => {
    const testLab = (lab = await Lab.start())
    const isolated = await follower(testLab)
    const leased = await submitTo(testLab, isolated, endless('leased', { loss_policy: 'lease 10 s' }))
    const [lease] = await isolated.processes()
    const held = await submitTo(testLab, isolated, endless('held'))
    const hold = (await isolated.processes()).find(({ pid }) => pid !== lease?.pid)
    expect([lease, hold].map((one) => one && isAlive(one))).toEqual([true, true])
    const others = testLab.agents.filter((agent) => agent !== isolated)
    for (const other of others) await other.kill()
    await eventually('the lease has expired', () => lease && isStopped(lease))
    expect(isolated.running).toBe(true)
    expect(hold && isAlive(hold) && !isStopped(hold)).toBe(true)
    await isolated.kill()
    await Promise.all(testLab.agents.map((agent) => agent.start()))
    await eventually('the task continues', () => lease && isAlive(lease) && !isStopped(lease))
    expect((await testLab.get(leased)).tasks[0]).toMatchObject({ state: 'Running', attempt: 1 })
    const { items } = await testLab.client().call('events.list', {})
    expect(items.map(({ code }) => code)).toContain('task.resumed')
    expect((await testLab.get(held)).tasks[0]).toMatchObject({ state: 'Running', attempt: 1 })
  })

  it('replaces a paused task that fits elsewhere, and resumes a task and a gang that do not', async () => {
    const testLab = (lab = await Lab.start({ cpu: 2, env: { SUBMARINE_TEST_TIME_SCALE: '1' } }))
    const dead = await follower(testLab)
    const lease = { loss_policy: 'lease 10 s', resources: 'cpu=0.2, memory=64Mi' }
    const id = await submitTo(testLab, dead, endless('leased', lease))
    const [task] = await dead.processes()
    const tied = await submitTo(
      testLab,
      dead,
      endless('tied', { ...lease, constraints: [`node = ${dead.name}`] }),
    )
    const gang = await testLab.submit(
      endless('gang', { ...lease, roles: { worker: { replicas: 3 } }, resources: 'cpu=1.1, memory=64Mi' }),
    )
    await testLab.until(gang.id, running)
    const staying = (await dead.processes()).filter(({ pid }) => pid !== task?.pid)
    await dead.kill()
    let overlap = false
    const moved = await testLab.until(
      id,
      (now) => {
        overlap ||= now.tasks[0]?.attempt === 2 && task !== undefined && !isStopped(task)
        return running(now) && now.tasks[0]?.attempt === 2
      },
      120,
    )
    expect(overlap).toBe(false)
    expect(moved.tasks[0]?.node).not.toBe(dead.node)
    expect(moved.tasks[0]?.past?.[0]?.reason).toMatchObject({ code: 'node_lost' })
    expect(staying.map(isStopped)).toEqual([true, true])
    await dead.start()
    await eventually('the replaced attempt is killed', () => task && !isAlive(task))
    await eventually('the other attempts are no longer paused', () => !staying.some(isStopped))
    expect(staying.map(isAlive)).toEqual([true, true])
    for (const one of [tied, gang.id])
      for (const each of (await testLab.get(one)).tasks)
        expect(each).toMatchObject({ state: 'Running', attempt: 1 })
  })
})
