import { afterEach, describe, expect, it } from 'vitest'
import { isAlive, isStopped } from '../../agent/node/host/proc.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import type { Experiment, ExperimentInput } from '../../contract/index.ts'
import { needs } from '../setup/needs.ts'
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

/** Starts an experiment on this node, without tying it to the node. Returns its ID and its process. */
async function submitTo(testLab: Lab, agent: Agent, spec: ExperimentInput) {
  const client = testLab.client()
  const earlier = (await agent.processes()).map(({ pid }) => pid)
  // An affinity would be ignored if the node missed a few heartbeats.
  const others = testLab.agents.filter((other) => other !== agent)
  for (const { node } of others) await client.call('nodes.cordon', { params: { node }, body: {} })
  const { id } = await testLab.submit(spec)
  await testLab.until(id, running)
  for (const { node } of others) await client.call('nodes.uncordon', { params: { node } })
  const started = (await agent.processes()).find(({ pid }) => !earlier.includes(pid))
  if (!started) throw new Error(`${id} has no process on ${agent.name}.`)
  return { id, process: started }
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
  it(
    'fails or retries the tasks of an unreachable node only after `node confirm-down`',
    needs.fullRun,
    async () => {
      const testLab = (lab = await Lab.start())
      const lostAgent = await follower(testLab)
      const { id: once } = await submitTo(testLab, lostAgent, endless('once'))
      const { id: again } = await submitTo(
        testLab,
        lostAgent,
        endless('again', { retries: 1, loss_policy: 'hold' }),
      )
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
    },
  )

  it.each(['follower', 'leader'])(
    'reschedules a task at once when its node (the %s) dies, if its loss_policy is "replace-now"',
    needs.fullRun,
    async (role) => {
      const testLab = (lab = await Lab.start())
      const lostAgent = role === 'leader' ? await testLab.leader() : await follower(testLab)
      const { id } = await submitTo(testLab, lostAgent, endless('now', { loss_policy: 'replace-now' }))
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
  it(
    'a node without a quorum pauses only the tasks with a lease, and resumes them after its own restart',
    needs.fullRun,
    async () => {
      const testLab = (lab = await Lab.start())
      const isolated = await follower(testLab)
      const { id: leased, process: lease } = await submitTo(
        testLab,
        isolated,
        endless('leased', { loss_policy: 'lease 10 s' }),
      )
      const { id: held, process: hold } = await submitTo(testLab, isolated, endless('held'))
      expect([lease, hold].map(isAlive)).toEqual([true, true])
      const others = testLab.agents.filter((agent) => agent !== isolated)
      for (const other of others) await other.kill()
      await eventually('the lease has expired', () => isStopped(lease))
      expect(isolated.running).toBe(true)
      expect(isAlive(hold) && !isStopped(hold)).toBe(true)
      await isolated.kill()
      await Promise.all(testLab.agents.map((agent) => agent.start()))
      await eventually('the task continues', () => isAlive(lease) && !isStopped(lease))
      expect((await testLab.get(leased)).tasks[0]).toMatchObject({ state: 'Running', attempt: 1 })
      const { items } = await testLab.client().call('events.list', {})
      expect(items.map(({ code }) => code)).toContain('task.resumed')
      expect((await testLab.get(held)).tasks[0]).toMatchObject({ state: 'Running', attempt: 1 })
    },
  )

  // One outage serves all cases, because the leader waits 30 seconds longer than the shortest lease.
  it('moves a job from a lost node with its checkpoint, and gives up no attempt that has no successor', async () => {
    const testLab = (lab = await Lab.start({ cpu: 2, env: { SUBMARINE_TEST_TIME_SCALE: '1' } }))
    const dead = await follower(testLab)
    const loss_policy = 'lease 10 s'
    const start = (name: string, more: Partial<ExperimentInput>) =>
      submitTo(testLab, dead, endless(name, { resources: 'cpu=0.2, memory=64Mi', ...more }))
    const gang = await testLab.submit(
      endless('gang', { loss_policy, roles: { worker: { replicas: 3 } }, resources: 'cpu=1.1, memory=64Mi' }),
    )
    await testLab.until(gang.id, running)
    const ranks = await dead.processes()
    const command = `if [ $SUBMARINE_ATTEMPT = 1 ]; then echo 41 > step; else echo resumed from $(cat step); fi; sleep 600`
    const trainer = await start('trainer', { loss_policy, command, sync_interval: 1 })
    const tied = await start('tied', { loss_policy, constraints: [`node = ${dead.name}`] })
    const held = await start('held', { loss_policy: 'hold', retries: 1 })
    await testLab.until(
      trainer.id,
      ({ tasks: [task] }) => !!task?.artifacts?.bytes && task.artifacts.copies === 2,
    )

    await dead.kill()
    await testLab.until(trainer.id, ({ tasks }) => tasks[0]?.attempt === 2, 120)
    expect(isStopped(trainer.process), 'the replaced attempt is paused').toBe(true)
    const [moved] = (await testLab.until(trainer.id, running)).tasks
    expect(moved?.node).not.toBe(dead.node)
    expect(moved?.past?.[0]?.reason).toMatchObject({ code: 'node_lost' })
    await expect.poll(() => testLab.logOf(trainer.id, { attempt: 2 })).toContain('resumed from 41')
    const expectFirstAttempts = async () => {
      for (const { id } of [tied, gang, held]) {
        const { name, tasks } = await testLab.get(id)
        for (const task of tasks) expect(task, name).toMatchObject({ state: 'Running', attempt: 1 })
      }
    }
    await expectFirstAttempts()
    const staying = [...ranks, tied.process, held.process]
    expect(staying.map(isStopped)).toEqual([true, true, false])

    await dead.start()
    await eventually('the replaced attempt is killed', () => !isAlive(trainer.process))
    await eventually('the other attempts are no longer paused', () => !staying.some(isStopped))
    expect(staying.map(isAlive)).toEqual([true, true, true])
    await expectFirstAttempts()
  }, 300_000)
})
