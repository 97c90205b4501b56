import { describe, expect, it } from 'vitest'
import { execFile } from 'node:child_process'
import { createHash, randomUUID } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { isAlive } from '../../agent/node/host/proc.ts'
import { findNode } from '../../cli/pinned-node.js'
import { type Experiment, ProblemError } from '../../contract/index.ts'
import { cliEntry } from '../setup/cli-entry.ts'
import { needs } from '../setup/needs.ts'
import { eventually, type Lab } from './lab.ts'
import { sharedLab } from './shared-lab.ts'
import { longestWait, maxWaitMs } from './waits.ts'

const cluster = sharedLab()

/** Returns a job that prints ten numbers per second and then writes an output file. */
const counting = (to: number, name = 'counting') => ({
  name,
  command: `i=1; while [ $i -le ${to} ]; do echo $i; i=$((i+1)); sleep 0.1; done; echo done > $SUBMARINE_OUTPUT/end.txt`,
  resources: 'cpu=1, memory=64Mi',
})
const numbers = (to: number) => Array.from({ length: to }, (_, at) => String(at + 1))

/** Starts a job like `counting` that runs until `release` is called, so that it cannot end before a crash. */
async function startCounter(testLab: Lab) {
  const gate = join(testLab.folder, randomUUID())
  const { id } = await testLab.submit({
    ...counting(0),
    command: `i=0; until [ -e ${gate} ]; do i=$((i+1)); echo $i; sleep 0.1; done; echo total $i; echo done > $SUBMARINE_OUTPUT/end.txt`,
  })
  const { tasks } = await testLab.until(id, ({ state }) => state === 'Running')
  await eventually('some lines', async () => (await testLab.logOf(id)).length > 3)
  return { id, agent: testLab.agentOf(tasks[0]?.node ?? null), release: () => writeFile(gate, '') }
}

async function expectWholeLog(testLab: Lab, id: string): Promise<void> {
  const log = await testLab.logOf(id)
  expect(log).toEqual([...numbers(log.length - 1), `total ${log.length - 1}`])
}

/** Runs the CLI against a single agent. */
async function cli(
  args: string[],
  address: string,
  token: string,
): Promise<{ stdout: string; stderr: string }> {
  const env = { ...process.env, SUBMARINE_ADDRESS: address, SUBMARINE_TOKEN: token, NO_COLOR: '1' }
  return promisify(execFile)(findNode(), [cliEntry, ...args], { env })
}

async function eventCodes(testLab: Lab, id: string): Promise<string[]> {
  return (await testLab.client().call('experiments.events', { params: { experiment: id } })).items.map(
    ({ code }) => code,
  )
}

describe('agent crashes (kill -9)', () => {
  it('finishes a running experiment exactly once when the leader is killed', async () => {
    const testLab = await cluster()
    // First fit places the task on host-1. The test needs a different node as the leader.
    const { id, agent, release } = await startCounter(testLab)
    let leader = await testLab.leader()
    if (agent === leader) {
      await leader.kill()
      // A node that restarts before the election could win it again.
      await eventually('another node leads', async () => (leader = await testLab.leader()) !== agent)
      await agent.start()
    }
    await leader.kill()
    await release()
    const done = await testLab.ended(id)
    expect(done.state).toBe('Succeeded')
    await expectWholeLog(testLab, id)
    const codes = await eventCodes(testLab, id)
    expect(codes.filter((code) => code === 'experiment.succeeded')).toHaveLength(1)
    expect(codes.filter((code) => code === 'task.placed')).toHaveLength(1)
  })

  it("keeps a task's process running, with no gap in its log, when its agent is killed", async () => {
    const testLab = await cluster()
    const { id, agent, release } = await startCounter(testLab)
    await agent.kill()
    await agent.start()
    const { length } = await testLab.logOf(id)
    await eventually('more lines', async () => (await testLab.logOf(id)).length > length)
    await release()
    const done = await testLab.ended(id)
    expect(done).toMatchObject({ state: 'Succeeded', tasks: [{ attempt: 1, exit_code: 0 }] })
    await expectWholeLog(testLab, id)
    expect((await eventCodes(testLab, id)).filter((code) => code === 'task.succeeded')).toHaveLength(1)
  })

  it("serves a finished task's log, metrics and files from a replica after its node dies", async () => {
    const testLab = await cluster()
    const { id, agent, release } = await startCounter(testLab)
    const points = [{ key: 'loss', value: 0.5, step: 1 }]
    await testLab.client().call('experiments.log_metrics', { params: { experiment: id }, body: { points } })
    await release()
    await testLab.ended(id)
    await agent.kill()
    await expectWholeLog(testLab, id)
    const { series } = await testLab.client().call('experiments.metrics', { params: { experiment: id } })
    expect(series[0]?.points.map(([step, value]) => [step, value])).toEqual([[1, 0.5]])
    const params = { experiment: id, task: `${id}-worker-0`, path: 'end.txt' }
    expect(await (await testLab.client().raw('experiments.artifact', { params })).text()).toBe('done\n')
  })

  it('retains all acknowledged writes when all three agents are killed', async () => {
    const testLab = await cluster()
    const first = await testLab.ended((await testLab.submit(counting(5, 'first'))).id)
    const points = numbers(20).map((step) => ({ key: 'loss', value: 1 / Number(step), step: Number(step) }))
    const running = await startCounter(testLab)
    const logged = await testLab
      .client()
      .call('experiments.log_metrics', { params: { experiment: running.id }, body: { points } })
    expect(logged).toEqual({ accepted: 20 })
    const upload = Buffer.from('some code '.repeat(100_000))
    const response = await testLab.client().raw('blobs.create', {}, upload)
    expect(await response.json()).toMatchObject({
      sha256: createHash('sha256').update(upload).digest('hex'),
      copies: 2,
    })
    const events = await eventCodes(testLab, first.id)

    await Promise.all(testLab.agents.map((agent) => agent.kill()))
    await Promise.all(testLab.agents.map((agent) => agent.start()))

    await testLab.ready()
    // The replicas of a node that was slow to start are not counted for a moment.
    await expect.poll(() => testLab.get(first.id)).toEqual(first)
    expect(await eventCodes(testLab, first.id)).toEqual(events)
    expect(await testLab.logOf(first.id)).toEqual(numbers(5))
    const params = { experiment: first.id, task: `${first.id}-worker-0`, path: 'end.txt' }
    expect(await (await testLab.client().raw('experiments.artifact', { params })).text()).toBe('done\n')
    const { series } = await testLab
      .client()
      .call('experiments.metrics', { params: { experiment: running.id } })
    expect(series[0]?.points).toHaveLength(20)
    await running.release()
    const done = await testLab.ended(running.id)
    expect(done).toMatchObject({ state: 'Succeeded', tasks: [{ attempt: 1 }] })
    await expectWholeLog(testLab, running.id)
  })

  it('creates one experiment when a POST is retried with its idempotency key after a failover', async () => {
    const testLab = await cluster()
    for (const round of [1, 2, 3]) {
      const leader = await testLab.leader()
      const submit = () =>
        testLab.submit(counting(1, `once-${round}`), { 'idempotency-key': `round-${round}` })
      // Send the request while the leader dies, then send it again whatever the outcome.
      const [first] = await Promise.allSettled([submit(), leader.kill()])
      const second = await submit()
      if (first.status === 'fulfilled') expect(first.value.id).toBe(second.id)
      await leader.start()
      const { items } = await testLab.client().call('experiments.list', { query: { name: `once-${round}` } })
      expect(items.map(({ id }) => id)).toEqual([second.id])
    }
  })
})

describe('a frozen leader', () => {
  it('serves every submission and list within 5 s while the leader is stopped for 7 s', async () => {
    const testLab = await cluster()
    const leader = await testLab.leader()
    const followers = testLab.agents.filter((agent) => agent !== leader)
    // These clients never retry, and send no idempotency key.
    const clients = followers.map((agent) => testLab.client(agent))
    // The jobs stay pending, so that they do not load the machine.
    const nodes = testLab.agents.map(({ node }) => ({ params: { node }, body: {} }))
    for (const node of nodes) await testLab.client().call('nodes.cordon', node)
    const body = counting(1, 'frozen')
    const query = { name: body.name, page_size: 1000 }
    const submitted: string[] = []
    const requests = clients.flatMap((client) => [
      async () => submitted.push((await client.call('experiments.create', { body })).id),
      () => client.call('experiments.list', { query: { page_size: 5 } }),
      () => client.raw('blobs.create', {}, Buffer.from(randomUUID())).then((response) => response.json()),
    ])
    const waitedMs = await longestWait(requests, async () => {
      await eventually('the first jobs are submitted', () => submitted.length >= 4)
      leader.process?.kill('SIGSTOP')
      await delay(7000)
      leader.process?.kill('SIGCONT')
      // The former leader now reads the submissions that were forwarded to it.
      await eventually('the former leader has caught up', () =>
        testLab
          .client(leader)
          .call('nodes.list', {})
          .catch(() => undefined),
      )
    })
    expect(waitedMs).toBeLessThan(maxWaitMs)
    const { items } = await testLab.client(leader).call('experiments.list', { query })
    expect(items.map(({ id }) => id).sort()).toEqual(submitted.sort())
    for (const experiment of submitted)
      await testLab.client().call('experiments.stop', { params: { experiment } })
    for (const { params } of nodes) await testLab.client().call('nodes.uncordon', { params })
  })
})

describe('loss of quorum', () => {
  it('a cluster without a quorum rejects writes, but serves local reads and keeps tasks running', async () => {
    const testLab = await cluster()
    const first = await testLab.submit(counting(1))
    await testLab.ended(first.id)
    const { id, agent: survivor, release } = await startCounter(testLab)
    const others = testLab.agents.filter((agent) => agent !== survivor)
    const quorumLostAt = performance.now()
    // A consistent read brings the survivor's state up to date.
    await expect
      .poll(() => testLab.client(survivor).call('experiments.get', { params: { experiment: id } }))
      .toMatchObject({ state: 'Running' })
    await Promise.all(others.map((agent) => agent.kill()))
    const survivorClient = testLab.client(survivor)
    const local = (path: string) =>
      fetch(`${survivor.url}/api/v2${path}?consistency=local`, {
        headers: { authorization: `Bearer ${testLab.token}` },
      })
    // The outcome of a write is unknown until the node notices that it has no leader. After that, writes fail
    // at once.
    await eventually('a write is rejected with no_leader', async () => {
      const refused = await survivorClient
        .call('experiments.create', { body: counting(1, 'lost') })
        .catch((e: unknown) => e)
      return (
        refused instanceof ProblemError &&
        refused.code === 'no_leader' &&
        /no leader for \d+s, because host-\d, host-\d are unreachable/.test(refused.message)
      )
    })
    await expect(
      survivorClient.call('experiments.get', { params: { experiment: first.id } }),
    ).rejects.toMatchObject({
      status: 503,
      code: 'no_leader',
      hint: expect.stringContaining('Submarine-Allow-Stale') as string,
    })
    const stale = await local(`/experiments/${first.id}`)
    expect([stale.status, stale.headers.get('submarine-consistency')]).toEqual([200, 'local'])
    const age = Number(stale.headers.get('submarine-age'))
    expect(age).toBeGreaterThanOrEqual(3)
    expect(age).toBeLessThanOrEqual(Math.ceil((performance.now() - quorumLostAt) / 1000) + 3)
    expect(await (await local('/cluster')).json()).toMatchObject({
      leader: null,
      copy_age: expect.any(Number) as number,
    })
    const { stdout, stderr } = await cli(
      ['experiment', 'get', first.id, '--local'],
      survivor.url,
      testLab.token,
    )
    expect(stdout).toContain('Succeeded')
    expect(stderr).toMatch(/^Local state as of \d+s ago\.$/m)

    const process = (await survivor.processes()).find(isAlive)
    if (!process) throw new Error('expected the task to run as a process')
    await release()
    await eventually('its task ends meanwhile', () => !isAlive(process))
    expect(((await (await local(`/experiments/${id}`)).json()) as Experiment).state).toBe('Running')
    await Promise.all(others.map((agent) => agent.start()))
    const done = await testLab.ended(id)
    expect(done).toMatchObject({ state: 'Succeeded', tasks: [{ attempt: 1, exit_code: 0 }] })
    // The placement and the result are each recorded once.
    const codes = await eventCodes(testLab, id)
    expect(codes.filter((code) => code === 'task.succeeded')).toHaveLength(1)
    expect(codes.filter((code) => code === 'task.placed')).toHaveLength(1)
    await expectWholeLog(testLab, id)
    const { items } = await testLab.client().call('experiments.list', { query: { name: 'lost' } })
    // Writes with an unknown outcome may have been applied, but never twice.
    expect(new Set(items.map((each) => each.id)).size).toBe(items.length)
    await eventually(
      'the local state is fresh again',
      async () => Number((await local('/nodes')).headers.get('submarine-age')) <= 2,
    )
  })
})

describe('address changes', () => {
  it('reconnects a node whose address has changed', async () => {
    const testLab = await cluster()
    const [, two] = testLab.agents
    if (!two) throw new Error('expected a second agent')
    await two.kill()
    await testLab.newPorts([two])
    await two.start()
    await eventually('the state has the new address', async () => {
      const { address } = await testLab.client().call('nodes.get', { params: { node: two.node } })
      return address === `127.0.0.1:${two.tls}`
    })
    await testLab.ready()
  })

  it(
    'reconnects all nodes with one set-peer command after all addresses have changed',
    needs.fullRun,
    async () => {
      const testLab = await cluster()
      const { id } = await testLab.submit(counting(1))
      await testLab.ended(id)
      for (const agent of testLab.agents) await agent.kill('SIGTERM')
      await testLab.newPorts()
      const [one, two, three] = testLab.agents
      if (!one || !two || !three) throw new Error('expected three agents')
      const { execFileSync } = await import('node:child_process')
      const peers = [two, three].map((agent, at) => `${at ? agent.name : agent.node}=127.0.0.1:${agent.tls}`)
      execFileSync(process.execPath, [cliEntry, 'agent', 'set-peer', '--data', one.data, ...peers])
      await Promise.all(testLab.agents.map((agent) => agent.start()))
      const nodes = await testLab.ready()
      expect((await testLab.get(id)).state).toBe('Succeeded')
      const moved = async () => {
        const { items } = await testLab.client().call('nodes.list', {})
        return items.filter((node) => node.address !== `127.0.0.1:${testLab.agentOf(node.id).tls}`)
      }
      await eventually('the state has the new addresses', async () => !(await moved()).length).catch(
        async (error: unknown) => {
          const logs = (await moved()).map(async ({ id, address }) =>
            [id, address, (await testLab.agentOf(id).log()).slice(-3000)].join('\n'),
          )
          throw new Error((await Promise.all(logs)).join('\n'), { cause: error })
        },
      )
      expect(nodes).toHaveLength(3)
    },
  )
})
