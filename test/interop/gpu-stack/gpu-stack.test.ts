// The tests follow one server through the states in which labs leave it, so they depend on their order.
import { existsSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Node } from '../../../contract/index.ts'
import { eventually } from '../../cluster/lab.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { GpuServer } from './server.ts'

const shortTasks = process.env['SUBMARINE_TEST_QUICK'] ? 12 : 100

describe("NVIDIA's container toolkit on current Docker", allOf(needs.engine, commands('go', 'cc')), () => {
  let server: GpuServer

  beforeAll(async () => {
    server = await GpuServer.start()
  }, 900_000)
  afterAll(() => server?.stop())

  const node = () => server.lab.client().call('nodes.get', { params: { node: 'host-1' } })
  const problems = ({ faults = [], usage }: Node) => [...faults, ...(usage?.warnings ?? [])].join('\n')
  const submit = (command: string, gpus = 1) =>
    server.lab.submit({
      name: 'gpu',
      command,
      resources: `cpu=0.25, memory=64Mi${gpus ? `, gpu=${gpus}` : ''}`,
    })

  async function untilOffered(gpus: number, problem = /^$/): Promise<void> {
    let last: Node | undefined
    const matches = async () =>
      (last = await node()).allocatable?.gpu === gpus && problem.test(problems(last))
    await eventually(`the node offers ${gpus} GPUs`, matches, 120).catch((error: unknown) => {
      throw new Error(`${String(error)}; it has ${last?.allocatable?.gpu}: ${last && problems(last)}`)
    })
  }

  /** Expects a task that ran nvidia-smi to have seen exactly its GPUs. */
  async function expectOwnGpus({ id }: { id: string }, count = 1): Promise<void> {
    const { state, reason, tasks } = await server.lab.ended(id, 300)
    const log = (await server.lab.logOf(id)).join('\n')
    expect(state, `${reason?.message}\n${log}`).toBe('Succeeded')
    expect(tasks[0]?.gpus).toHaveLength(count)
    expect(log.match(/GPU-[\da-f-]+/g)?.toSorted()).toEqual(tasks[0]?.gpus.toSorted())
  }

  /** Starts a task that runs until it is stopped, and returns it with its container's options. */
  async function startTraining() {
    const { id } = await submit('trap "exit 0" TERM; sleep 600 & echo training; wait')
    const { tasks } = await server.lab.until(id, ({ state }) => state === 'Running')
    // A command that is stopped while it starts can miss the signal, and then uses up its grace period.
    await expect.poll(() => server.lab.logOf(id), { timeout: 60_000, interval: 200 }).toContain('training')
    const filters = { label: [`submarine.task=${tasks[0]?.id}`] }
    const [container] = await server.engine.docker.listContainers({ filters })
    const { HostConfig } = await server.engine.docker.getContainer(container?.Id ?? '').inspect()
    const stop = async () => {
      await server.lab.client().call('experiments.stop', { params: { experiment: id } })
      expect(await server.lab.ended(id)).toMatchObject({ state: 'Stopped', tasks: [{ attempt: 1 }] })
    }
    return { options: HostConfig, stop }
  }

  it('withholds the GPUs without a CDI specification, and runs a pending task after the suggested command', async () => {
    await untilOffered(0, /no CDI specification/)
    const task = await submit('nvidia-smi -L')
    const pending = await server.lab.until(task.id, ({ reason }) => reason !== null)
    expect(pending.state).toBe('Queued')
    await server.run(/`sudo (.*?)`/.exec(problems(await node()))?.[1] ?? 'false')
    await expectOwnGpus(task)
    await untilOffered(4)
  })

  it(
    `runs ${shortTasks} short tasks, each of which sees exactly its GPUs`,
    { timeout: 600_000 },
    async () => {
      const counts = Array.from({ length: shortTasks }, (_, at) => [1, 1, 2, 1, 1, 4][at % 6] ?? 1)
      const tasks = []
      for (const count of counts) tasks.push(await submit('nvidia-smi -L', count))
      for (const [at, task] of tasks.entries()) await expectOwnGpus(task, counts[at])
    },
  )

  it(
    'lets the doctor list each GPU, and then find that no kernel driver is behind it',
    needs.fullRun,
    async () => {
      const findings = []
      for await (const { data } of server.lab.client().events('doctor.run', { body: {} }))
        if (data.type === 'check' && data.result.check === 'gpu') findings.push(data.result.message)
      expect(findings.toSorted()).toEqual(
        [0, 1, 2, 3].map((at) => `GPU ${at} (Tesla T4): /dev/nvidia${at}: ENXIO.`),
      )
    },
  )

  it('gives a task without a GPU no device file', async () => {
    const { id } = await submit('ls /dev', 0)
    expect(await server.lab.ended(id)).toMatchObject({ state: 'Succeeded' })
    expect((await server.lab.logOf(id)).join()).not.toMatch(/nvidia|dri/)
  })

  it('withholds the GPUs after a driver update has removed the libraries, and lets a running task continue', async () => {
    const training = await startTraining()
    expect(training.options.DeviceRequests).toMatchObject([{ Driver: 'cdi' }])
    await server.installDriver('560.35.03')
    await untilOffered(0, /does not match the driver.*550\.163\.01.*nvidia-ctk cdi generate/)
    await server.generateSpec()
    await untilOffered(4)
    await training.stop()
  })

  it(
    'withholds the GPUs if the specification names old libraries that still exist',
    needs.fullRun,
    async () => {
      await server.installDriver('570.86.15', { keepsPrevious: true })
      await untilOffered(0, /Driver\/library version mismatch/)
      await server.generateSpec()
      await untilOffered(4)
    },
  )

  it(
    'withholds the GPUs if nvidia-uvm has a new device number, which only CUDA would notice',
    needs.fullRun,
    async () => {
      await server.run('mknod -m 666 /dev/new c 509 0; mv /dev/new /dev/nvidia-uvm')
      await untilOffered(0, /nvidia-uvm has the wrong device number/)
      await server.generateSpec()
      await untilOffered(4)
    },
  )

  it('requeues a task that finds the toolkit broken, without using a retry', needs.fullRun, async () => {
    await server.run('mv /usr/bin/nvidia-cdi-hook /usr/bin/removed')
    const task = await submit('nvidia-smi -L')
    await untilOffered(0, /nvidia-cdi-hook/)
    await server.lab.until(task.id, ({ state }) => state === 'Queued')
    await server.run('mv /usr/bin/removed /usr/bin/nvidia-cdi-hook')
    await server.generateSpec()
    await expectOwnGpus(task)
  })

  it('uses the hook while the specification is stale, with device files that a reload of systemd cannot revoke', async () => {
    await server.installHookProgram()
    await server.installDriver('575.51.03')
    await untilOffered(4, /Tasks get their GPUs without it/)
    // The device cgroup answers EPERM. Without a driver, an allowed device answers ENXIO.
    const task = await submit('nvidia-smi -L; cat /dev/nvidia[0-9] /dev/nvidiactl /dev/nvidia-uvm || true', 2)
    await expectOwnGpus(task, 2)
    const errors = (await server.lab.logOf(task.id)).flatMap((line) => /^cat: .*: (.*)/.exec(line)?.[1] ?? [])
    expect(errors).toEqual(Array(4).fill('No such device or address'))
    expect(await server.run('cat /etc/gpu-hook-arguments')).toMatch(
      /(?=.*--video)(?=.*--graphics)(?!.*--display)/,
    )
    await server.run('rm /usr/bin/nvidia-container-cli')
  })

  it(
    "uses NVIDIA's runtime without a specification, and prefers CDI once there is one",
    needs.fullRun,
    async () => {
      await server.run(`rm ${server.spec}`)
      await untilOffered(0, /no CDI specification/)
      await server.setRuntime(true)
      await untilOffered(4)
      await expectOwnGpus(await submit('nvidia-smi -L', 3), 3)
      const before = await startTraining()
      expect(before.options.Runtime).toBe('nvidia')
      await server.generateSpec()
      await eventually('tasks use CDI', async () => {
        const after = await startTraining()
        await after.stop()
        return after.options.DeviceRequests?.[0]?.Driver === 'cdi'
      })
      await before.stop()
    },
  )

  it.each([
    ['615.10.01', false],
    ['615.20.01', true],
  ])(
    "starts a share with driver %s, and sets the driver's limit if that works: %s",
    needs.fullRun,
    async (driver, works) => {
      if (works) await server.run('touch /etc/gpu-limits')
      await server.installDriver(driver)
      await server.generateSpec()
      await eventually(
        'the driver is detected',
        async () => (await node()).inventory?.gpus[0]?.driver === driver,
        120,
      )
      await untilOffered(4)
      const resources = 'cpu=0.25, memory=64Mi, gpu.share=3Gi'
      await expectOwnGpus(await server.lab.submit({ name: 'share', command: 'nvidia-smi -L', resources }))
      // The toolkit sets the limit only with cgroup v2.
      const isSet = works && existsSync('/sys/fs/cgroup/cgroup.controllers')
      expect(await server.run('tail -1 /etc/gpu-limits || true')).toBe(isSet ? `0 ${3 * 1024 ** 3}\n` : '')
    },
  )
})
