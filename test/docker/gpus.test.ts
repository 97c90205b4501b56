// These tests use fakes of nvidia-smi and NVIDIA's hook instead of a GPU. See gpu-host.ts.
import { spawn } from 'node:child_process'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import type { Node } from '../../contract/index.ts'
import { loadBaseImage } from '../../agent/kinds/images/base-image.ts'
import { eventually, Lab } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { type Engine, startEngine } from './engine.ts'
import { type DoubleGpu, type GpuHost, gpuHost } from './gpu-host.ts'

const first: DoubleGpu = { uuid: 'GPU-11111111-aaaa-4bbb-8ccc-000000000001', minor: 0 }
const second: DoubleGpu = { uuid: 'GPU-22222222-aaaa-4bbb-8ccc-000000000002', minor: 1 }

describe('a GPU host (fake nvidia-smi and container hook, real Docker Engine)', needs.engine, () => {
  const before = process.env['PATH']
  let root: string
  let host: GpuHost
  let engine: Engine
  let image: string
  let lab: Lab

  beforeAll(async () => {
    root = await mkdtemp('/tmp/g-')
    await mkdir(path.join(root, 'gpus'))
    host = await gpuHost(path.join(root, 'gpus'), [first, second])
    // The engine and the agent inherit this PATH, and find the fake NVIDIA programs on it.
    process.env['PATH'] = `${host.bin}:${before}`
    // Older engines have only the hook. test/interop/gpu-stack covers current ones.
    engine = await startEngine({ root, version: 'installed' })
    image = (await loadBaseImage(engine.docker)).tag
    lab = await Lab.start({
      agents: 1,
      args: ['--share-gpu', first.uuid],
      docker: { socket: engine.socket, image },
    })
  })
  afterEach(async () => {
    await host.misconfigure(false)
    await host.show([first, second])
    await untilNode('both are offered again', (node) => node.allocatable?.gpu === 2 && !blocked(node).length)
  })
  afterAll(async () => {
    process.env['PATH'] = before
    await lab?.stop()
    await engine?.stop()
    await rm(root, { recursive: true, force: true, maxRetries: 10 })
  })

  const node = () => lab.client().call('nodes.get', { params: { node: 'host-1' } })
  const blocked = ({ usage }: Node) =>
    (usage?.gpus ?? []).flatMap(({ processes = [] }) => processes.filter((one) => one.blocking))
  const untilNode = (what: string, is: (node: Node) => boolean) =>
    eventually(what, async () => is(await node()))
  const resources = (gpus: number) => `cpu=0.5, memory=64Mi${gpus ? `, gpu=${gpus}` : ''}`

  it('detects GPUs, their driver and their NVLink topology', async () => {
    const { inventory, allocatable } = await node()
    expect(inventory?.gpus).toMatchObject([
      {
        uuid: first.uuid,
        index: 0,
        driver: '550.90.07',
        cuda: '12.4',
        numa: 0,
        links: { [second.uuid]: 'NV4' },
      },
      { uuid: second.uuid, index: 1 },
    ])
    expect(allocatable?.gpu).toBe(2)
  })

  it('hides GPUs from a CPU task that sets CUDA_VISIBLE_DEVICES, and logs a warning', async () => {
    const { id } = await lab.submit({
      name: 'none',
      command: 'echo "$NVIDIA_VISIBLE_DEVICES [$CUDA_VISIBLE_DEVICES]"; ls /dev | grep nvidia || true',
      env: { NVIDIA_VISIBLE_DEVICES: 'all', CUDA_VISIBLE_DEVICES: '0' },
      resources: resources(0),
    })
    expect(await lab.ended(id)).toMatchObject({ state: 'Succeeded' })
    const [line, ...notes] = await lab.logOf(id)
    expect(line).toBe('void []')
    expect(notes.join()).toContain('CUDA_VISIBLE_DEVICES in the spec was ignored')
  })

  it('warns a running job at once that the driver is too old, and keeps that when it succeeds', async () => {
    const line =
      'UserWarning: CUDA initialization: The NVIDIA driver on your system is too old (found version 12040).'
    const script = `echo '${line}' >&2; until [ -e /tmp/go ]; do sleep 0.1; done`
    const { id } = await lab.submit({ name: 'old-driver', command: script, resources: resources(1) })
    const get = () => lab.client().call('experiments.get', { params: { experiment: id } })
    await eventually('the job has a warning', async () => !!(await get()).warnings)
    const warnings = [
      { message: expect.stringMatching(/driver 550\.90\.07 is too old.*torch<2\.11/) as string },
    ]
    expect(await get()).toMatchObject({ state: 'Running', warnings })
    for (const { Id } of await engine.docker.listContainers())
      await (await engine.docker.getContainer(Id).exec({ Cmd: ['touch', '/tmp/go'] })).start({ Detach: true })
    expect(await lab.ended(id)).toMatchObject({ state: 'Succeeded', warnings })
  })

  it('overrides NVIDIA_VISIBLE_DEVICES=all in an image with the allocated GPUs', async () => {
    const container = await engine.docker.createContainer({ Image: image })
    await container.commit({ repo: 'greedy', tag: 'v1', changes: 'ENV NVIDIA_VISIBLE_DEVICES=all' })
    await container.remove()
    const inspected = await engine.docker.getImage('greedy:v1').inspect()
    expect(inspected.Config.Env).toContain('NVIDIA_VISIBLE_DEVICES=all')
    const seenWith = async (gpus: number) => {
      const { id } = await lab.submit({
        name: `greedy-${gpus}`,
        environment: { image: 'greedy:v1' },
        command: 'echo "$NVIDIA_VISIBLE_DEVICES"; ls /dev | grep nvidia || true',
        resources: resources(gpus),
      })
      const done = await lab.ended(id)
      expect(done).toMatchObject({ state: 'Succeeded' })
      return { log: await lab.logOf(id), held: done.tasks[0]?.gpus }
    }
    expect((await seenWith(0)).log).toEqual(['void'])
    const { log, held } = await seenWith(1)
    const own = [first, second].find(({ uuid }) => uuid === held?.[0])
    expect(log).toEqual([own?.uuid, `nvidia${own?.minor}`])
  })

  it('exposes exactly the allocated GPUs to a task', async () => {
    const { id } = await lab.submit({
      name: 'one',
      command: 'echo "$NVIDIA_VISIBLE_DEVICES"; ls /dev | grep nvidia',
      resources: resources(1),
    })
    const done = await lab.ended(id)
    expect(done).toMatchObject({ state: 'Succeeded' })
    const assigned = [first, second].find(({ uuid }) => uuid === done.tasks[0]?.gpus[0])
    expect(await lab.logOf(id)).toEqual([assigned?.uuid, `nvidia${assigned?.minor}`])
  })

  /** Returns an environment whose nvidia-smi runs a script. */
  async function withNvidiaSmi(repo: string, script: string) {
    const Cmd = ['sh', '-c', 'echo "$0" >/bin/nvidia-smi; chmod +x /bin/nvidia-smi', `#!/bin/sh\n${script}`]
    const container = await engine.docker.createContainer({ Image: image, Cmd })
    await container.start()
    await container.wait()
    await container.commit({ repo, tag: 'v1' })
    await container.remove()
    return { image: `${repo}:v1` }
  }

  it('does not fail a task that exits while the agent checks which GPUs the task can see', async () => {
    // The probe fails, as it does in a container that is exiting. The second command always exits at that moment.
    const environment = await withNvidiaSmi('quick', '[ "$1" != -L ] || { touch /tmp/probed; exit 128; }')
    const commands = ['nvidia-smi', 'until [ -e /tmp/probed ]; do sleep 0.05; done; sleep 0.1']
    for (let round = 0; round < 10; round++) {
      const ends = commands.map(async (command, at) => {
        const { id } = await lab.submit({
          name: `quick-${round}-${at}`,
          environment,
          command,
          resources: resources(1),
        })
        expect(await lab.ended(id)).toMatchObject({ state: 'Succeeded' })
      })
      await Promise.all(ends)
    }
  }, 240_000)

  it('warns in the log, and lets the task run, if nvidia-smi fails', async () => {
    const environment = await withNvidiaSmi('broken', 'echo Failed to initialize NVML; exit 255')
    const { id } = await lab.submit({
      name: 'warned',
      environment,
      command: 'sleep 600',
      resources: resources(1),
    })
    await eventually('the log warns', async () => (await lab.logOf(id)).join().includes('initialize NVML'))
    await lab.client().call('experiments.stop', { params: { experiment: id } })
    expect(await lab.ended(id)).toMatchObject({ state: 'Stopped' })
  })

  it('fails a task with gpu_mismatch when it can see unallocated GPUs', async () => {
    await host.misconfigure(true)
    const { id } = await lab.submit({
      name: 'too-many',
      command: 'trap "exit 0" TERM; sleep 600 & wait',
      resources: resources(1),
    })
    const done = await lab.ended(id)
    expect(done).toMatchObject({ state: 'Failed', reason: { code: 'gpu_mismatch' } })
    expect(done.reason?.message).toMatch(/unexpected: (?!none)/)
  })

  it('does not allocate a GPU that an external process uses, and reports that process', async () => {
    const external = spawn('sleep', ['600'], { stdio: 'ignore' })
    try {
      const processes = [{ pid: external.pid ?? 0, memory: '2048 MiB', type: 'C' as const }]
      await host.show([
        { ...first, processes },
        { ...second, processes: [{ pid: 1, memory: '9 MiB', type: 'G' }] },
      ])
      await untilNode('the external process is detected', (found) => blocked(found).length === 1)
      expect(blocked(await node())).toMatchObject([
        { pid: external.pid, user: 'root', task: null, kind: 'compute', memory: 2 * 1024 ** 3 },
      ])
      const { id } = await lab.submit({ name: 'beside', command: 'true', resources: resources(1) })
      expect((await lab.ended(id)).tasks[0]?.gpus).toEqual([second.uuid])
      const pending = await lab.submit({ name: 'both', command: 'true', resources: resources(2) })
      const queued = await lab.until(pending.id, ({ reason }) => reason !== null)
      expect(queued.state).toBe('Queued')
      await host.show([first, second])
      expect(await lab.ended(pending.id)).toMatchObject({ state: 'Succeeded' })
    } finally {
      external.kill('SIGKILL')
    }
  })

  it("warns a task beyond its share, and stops it once it takes another task's", needs.fullRun, async () => {
    const submit = (share: string) =>
      lab.submit({
        name: 'share',
        command: 'echo $SUBMARINE_GPU_FRACTION; sleep 600',
        resources: `${resources(0)}, gpu.share=${share}`,
      })
    const { id } = await submit('4Gi')
    const { tasks } = await lab.until(id, ({ state }) => state === 'Running')
    const [container] = await engine.docker.listContainers({
      filters: { label: [`submarine.task=${tasks[0]?.id}`] },
    })
    const { State } = await engine.docker.getContainer(container?.Id ?? '').inspect()
    await host.show([{ ...first, processes: [{ pid: State.Pid, memory: '12288 MiB', type: 'C' }] }, second])
    await expect
      .poll(() => lab.logOf(id), { timeout: 60_000 })
      .toEqual(['0.133', expect.stringContaining('uses 12 GiB of GPU memory, but its share is 4 GiB')])
    const other = await submit('16Gi')
    expect(await lab.ended(id)).toMatchObject({
      state: 'Failed',
      tasks: [{ reason: { code: 'gpu_share_exceeded' } }],
    })
    await lab.client().call('experiments.stop', { params: { experiment: other.id } })
    expect(await lab.ended(other.id)).toMatchObject({ state: 'Stopped' })
  })

  it('stops allocating a GPU that disappears, and fails its task with device_lost', async () => {
    const { id } = await lab.submit({ name: 'on-both', command: 'sleep 600', resources: resources(2) })
    await lab.until(id, ({ state }) => state === 'Running')
    await host.show([first])
    const done = await lab.ended(id)
    expect(done).toMatchObject({ state: 'Failed', reason: { code: 'device_lost' } })
    expect(done.reason?.message).toContain(second.uuid)
    await untilNode('the lost GPU is no longer allocatable', ({ allocatable }) => allocatable?.gpu === 1)
    expect((await node()).faults?.join()).toContain('no longer detected')
  })
})
