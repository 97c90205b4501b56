// Real agents and containers, with a stand-in for NVIDIA's driver. test/scheduler-simulation/lab-week has the long seeded runs.
import { mkdtemp, rm } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { loadBaseImage } from '../../agent/kinds/images/base-image.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import { type Experiment, isFinal } from '../../contract/index.ts'
import { Rng } from '../../raft/testing/rng.ts'
import { Lab, password } from '../cluster/lab.ts'
import { allOf, commands, needs } from '../setup/needs.ts'
import { type Fault, type StandInDriver, standInDriver } from './cuda/driver.ts'
import { type Engine, startEngine } from './engine.ts'
import { gpuHost } from './gpu-host.ts'

const slow = { timeout: 90_000, interval: 200 }
const resources = 'cpu=0.5, memory=128Mi, gpu=1'

describe('a node with one GPU that can suspend', allOf(needs.engine, commands('cc')), () => {
  const before = process.env['PATH']
  let root: string
  let driver: StandInDriver
  let engine: Engine
  let lab: Lab

  beforeAll(async () => {
    root = await mkdtemp('/tmp/s-')
    driver = await standInDriver(root)
    const gpu = {
      uuid: 'GPU-11111111-aaaa-4bbb-8ccc-000000000001',
      minor: 0,
      driver: 580,
      memoryMiB: 1000,
    } as const
    process.env['PATH'] = `${(await gpuHost(root, [gpu], driver)).bin}:${before}`
    engine = await startEngine({ root, version: 'installed' })
    const env = { NODE_OPTIONS: `--import=${import.meta.resolve('../gpu/clock.ts')}` }
    const image = (await loadBaseImage(engine.docker)).tag
    lab = await Lab.start({ agents: 1, memory: 2 * 1024 ** 3, env, docker: { socket: engine.socket, image } })
    const [agent] = lab.agents
    await cli(
      'login',
      `127.0.0.1:${agent!.tls}`,
      '--ca',
      `${agent!.data}/tls/ca.pem`,
      '--user',
      'admin',
      '--password-stdin',
    )
  })
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.log((await lab.agents[0]!.log()).slice(-6000))
    const { items } = await lab.client().call('experiments.list', {})
    for (const { id } of items.filter(({ state }) => !isFinal(state))) await stop(id)
    expect(await driver.violations()).toBe('')
  })
  afterAll(async () => {
    process.env['PATH'] = before
    await lab?.stop()
    await engine?.stop()
    await rm(root, { recursive: true, force: true, maxRetries: 10 })
  })

  async function cli(...args: string[]) {
    const { stdout, stderr } = await runCli(args, {
      env: { SUBMARINE_CONFIG: `${root}/cli.json` },
      input: password,
      cwd: root,
    })
    return stdout + stderr
  }
  const node = () => lab.client().call('nodes.get', { params: { node: 'host-1' } })
  const steps = async (id: string) =>
    (await lab.logOf(id)).flatMap((line) => /^step (\d+)/.exec(line)?.[1] ?? []).map(Number)
  const attemptOf = ({ tasks }: Experiment) => tasks[0]?.attempt

  async function stop(id: string) {
    await lab.client().call('experiments.stop', { params: { experiment: id } })
    return lab.ended(id)
  }

  async function untilTraining(id: string) {
    await lab.until(
      id,
      ({ state, suspended, tasks }) => state === 'Running' && !suspended && !tasks[0]?.reason,
      120,
    )
    const { length } = await steps(id)
    await expect.poll(async () => (await steps(id)).length, slow).toBeGreaterThan(length)
  }

  async function train(name: string, fields: object = {}) {
    const { id } = await lab.submit({
      name,
      command: ['/gpu/train'],
      resources,
      priority: 'low',
      grace: 2,
      ...fields,
    })
    await untilTraining(id)
    return id
  }

  /** Submits a job that takes the GPU. A task is protected for ten minutes, so the agent's clock is ahead meanwhile. */
  async function preempt(victim: string) {
    const shiftClock = () => lab.agents[0]!.process!.kill('SIGUSR2')
    // The agent must not stop a container while its clock differs from Docker's.
    await using _ = await driver.delayReadings()
    shiftClock()
    const { id } = await lab.submit({
      name: 'urgent',
      command: ['/gpu/train'],
      resources,
      priority: 'high',
      grace: 1,
    })
    await lab.until(victim, ({ tasks }) => !!tasks[0]?.evict).finally(shiftClock)
    return id
  }

  async function restartAgent() {
    await lab.agents[0]!.kill()
    await lab.agents[0]!.start()
    await lab.ready()
  }

  it('proves that it can suspend, and shows the result', async () => {
    await expect.poll(async () => (await node()).suspension, slow).toMatchObject({ code: 'suspends' })
    expect(await cli('node', 'get', 'host-1')).toContain('its test has passed with driver 580.95.05')
  })

  it('suspends a preempted job, and continues it at the next step after a restart of the agent', async () => {
    const low = await train('low')
    const urgent = await preempt(low)
    await untilTraining(urgent)
    expect(await cli('ps')).toMatch(/low +Suspended/)
    expect(await cli('exec', low, '--', 'true')).toContain('waiting for the same GPU')
    const { allocated } = await node()
    expect(allocated).toMatchObject({ cpu: 0.5, gpu: 1 })
    expect(allocated.memory / 2 ** 20).toBeGreaterThan(128 + 600)

    await restartAgent()
    await untilTraining(urgent)
    const containers = await engine.docker.listContainers({ filters: { status: ['paused'] } })
    expect(containers.map(({ Names }) => Names[0])).toEqual([expect.stringContaining(low)])
    await stop(urgent)
    await untilTraining(low)
    const all = await steps(low)
    expect(all).toEqual(all.map((_, at) => at + 1))
    expect(attemptOf(await lab.get(low))).toBe(1)
    expect((await engine.docker.getContainer(containers[0]!.Id).inspect()).HostConfig.Memory).toBe(
      128 * 2 ** 20,
    )
    expect(await cli('experiment', 'events', low)).toMatch(/was suspended[^]*continues on its GPU/)
    expect((await lab.client().call('usage.get', {})).total.suspended_gpu_hours).toBeGreaterThan(0)
  })

  it('gives a job that handles SIGTERM its grace period, and requeues it', async () => {
    const low = await train('saver', { command: 'timeout 1h /gpu/train saves; echo next' })
    await untilTraining(await preempt(low))
    expect(await lab.get(low)).toMatchObject({
      state: 'Queued',
      tasks: [{ past: [{ reason: { code: 'preempted' } }] }],
    })
    expect(await lab.logOf(low, { attempt: 1 })).toContain('saved')
  })

  it('ends a suspended job when pending work needs its memory', async () => {
    const low = await train('in-the-way')
    await untilTraining(await preempt(low))
    const { id } = await lab.submit({ name: 'large', command: 'true', resources: 'cpu=0.5, memory=1500Mi' })
    expect((await lab.ended(id)).state).toBe('Succeeded')
    expect((await lab.get(low)).tasks[0]?.past?.[0]?.reason?.message).toContain(
      'pending work needed that memory',
    )
  })

  it('does not resume a job whose secret has been deleted', async () => {
    await cli('secret', 'set', 'key', '--value-stdin')
    const low = await train('secretive', { secrets: ['key'] })
    const urgent = await preempt(low)
    await untilTraining(urgent)
    const { length } = await steps(low)
    await cli('secret', 'delete', 'key', '--yes', '--force')
    await stop(urgent)
    expect((await lab.ended(low)).state).toBe('Failed')
    expect((await lab.logOf(low, { attempt: 1 })).filter((line) => line.startsWith('step'))).toHaveLength(
      length,
    )
  })

  it('suspends an idle model, wakes it for a request, and stops it with its endpoint', async () => {
    const server = `/gpu/train >/dev/null & python3 -c "
import time, wsgiref.simple_server as server
born = f'born {time.time()}'.encode()
server.make_server('', 8000, lambda _, start: start('200 OK', []) and [born]).serve_forever()"`
    const options =
      '--name model --gpu 1 --cpu 0.5 --memory 256Mi --port 8000 --min-replicas 0 --idle-timeout 10s'
    expect(await cli('serve', ...options.split(' '), '--', 'sh', '-c', server)).toContain('curl')
    // A slow wake also prints its progress.
    const call = async () => /born \S+/.exec(await cli('endpoint', 'call', 'model', '--data', '{}'))?.[0]
    const first = await call()
    expect(first).toContain('born')
    const replicas = async () =>
      (await lab.client().call('endpoints.get', { params: { endpoint: 'model' } })).replicas
    await expect.poll(replicas, slow).toMatchObject([{ state: 'suspended' }])
    await stop(await train('meanwhile'))
    expect(await call()).toBe(first)
    await expect.poll(replicas, slow).toMatchObject([{ state: 'suspended' }])
    await cli('endpoint', 'stop', 'model')
    await expect.poll(replicas, slow).toMatchObject([{ state: 'stopped' }])
  })

  const seed = Number(process.env['SUBMARINE_TEST_SEED'] ?? 1)
  const faults: Fault[] = ['fail-Checkpoint', 'slow-Checkpoint', 'fail-Restore', 'slow-Restore', 'hang-Lock']

  it(
    `continues or requeues a job after driver errors, hangs and agent kills (seed ${seed})`,
    { timeout: 600_000 },
    async () => {
      const rng = new Rng(seed)
      const random = () => rng.float()
      for (const fault of faults
        .map((one) => [random(), one] as const)
        .sort(([a], [b]) => a - b)
        .map(([, one]) => one)) {
        // The kill comes during the slow call, or around the failing one.
        const killAt = async (step: RegExp) => {
          if (!step.test(fault) || fault.startsWith('hang')) return
          await delay(500 + 2500 * random())
          await restartAgent()
        }
        const low = await train(fault.toLowerCase())
        await driver.inject(fault)
        const urgent = await preempt(low)
        await killAt(/Checkpoint/)
        await untilTraining(urgent)
        await stop(urgent)
        await killAt(/Restore/)
        await untilTraining(low)
        expect(await driver.withdraw(fault), fault).toBe(true)
        const { tasks } = await stop(low)
        // An agent that was killed may not see a restore fail, and then repeats it.
        const ends =
          fault === 'fail-Restore' ? [[], ['preempted']] : fault.startsWith('slow') ? [[]] : [['preempted']]
        expect(ends, fault).toContainEqual(tasks[0]?.past?.map(({ reason }) => reason?.code))
        expect(tasks[0]?.retried, fault).toBe(0)
      }
    },
  )
})
