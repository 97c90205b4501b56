import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { Gpu, Inventory, Usage } from '../../../../contract/index.ts'
import { message, reasonView, render } from '../../../../contract/messages/cluster.ts'
import { blockedGpus } from '../../../scheduler/blocked.ts'
import { emptyState } from '../../../state/core/transaction.ts'
import { identify } from '../proc.ts'
import { taskRow } from '../../testing/rows.ts'
import { allocatable } from './allocatable.ts'
import { brokenDevices, evictionsFor } from './device-loss.ts'
import { GpuWatch } from './gpu-watch.ts'
import { KernelLog } from './kernel-log.ts'
import { type Ours, ProcessOwners } from './processes.ts'
import type { Found, GpuReading } from './reading.ts'
import { because } from '../../../cluster/testing/reasons.ts'

const MiB = 1024 ** 2

let directory: string
beforeEach(async () => {
  directory = await mkdtemp(path.join(os.tmpdir(), 'watch-'))
})
afterEach(() => rm(directory, { recursive: true }))

function reading(uuid: string, index: number, change: Partial<Gpu> = {}): GpuReading {
  const gpu: Gpu = {
    uuid,
    index,
    vendor: 'nvidia',
    model: 'NVIDIA L4',
    memory: 24 * 1024 * MiB,
    bus_id: `00000000:0${index}:00.0`,
    ...change,
  }
  const figures = { utilization_percent: 0, memory_used: 0, temperature_c: 30, power_w: 20 }
  const fault = change.fault ? { fault: change.fault } : {}
  return { gpu, usage: { uuid, ...figures, ...fault }, processes: [], minor: index }
}

const found = (...readings: GpuReading[]): Found => ({ readings, lost: new Map() })

function watch(
  answers: (Found | Error | undefined)[],
  options: { shared?: string[]; kernel?: KernelLog; onChange?: () => void } = {},
) {
  const next = () => {
    const answer = answers.length > 1 ? answers.shift() : answers[0]
    return answer instanceof Error ? Promise.reject(answer) : Promise.resolve(answer)
  }
  const { kernel, ...rest } = options
  return new GpuWatch({
    vendors: { nvidia: next, amd: () => Promise.resolve(undefined) },
    owners: (devices) => Promise.resolve(devices.map(() => [])),
    ...(kernel ? { kernelFaults: () => kernel.faults() } : {}),
    ...rest,
  })
}

const faults = ({ gpus }: { gpus: readonly Gpu[] }) => gpus.map(({ fault }) => fault?.code ?? null)
const offered = (gpus: readonly Gpu[]) =>
  allocatable({ gpus, cpu: { cores: 4 }, memory: 1e10, disk: { total: 1e10 } } as unknown as Inventory).gpus

describe('GPU health', () => {
  test('marks a missing GPU as lost and not allocatable until it reappears', async () => {
    const a = reading('a', 0)
    const b = reading('b', 1)
    let changes = 0
    const gpus = watch([found(a, b), found(a), found(a, b)], { onChange: () => changes++ })
    expect(faults(await gpus.read())).toEqual([null, null])
    const without = await gpus.read()
    expect(faults(without)).toEqual([null, 'gpu_lost'])
    expect(offered(without.gpus)).toEqual(['a'])
    expect(without.usage.get('b')).toMatchObject({ memory_used: null, fault: { code: 'gpu_lost' } })
    expect(faults(await gpus.read())).toEqual([null, null])
    expect(changes).toBe(2)
  })

  test("the error for a missing GPU includes the driver's message", async () => {
    const a = reading('a', 0)
    const gpus = watch([found(a), { readings: [], lost: new Map([['0000:00:00', 'GPU is lost']]) }])
    await gpus.read()
    expect(reasonView((await gpus.read()).gpus[0]?.fault)?.message).toContain('GPU is lost')
  })

  test('disables GPUs with a warning while the driver is not responding', async () => {
    const gpus = watch([
      found(reading('a', 0)),
      new Error('nvidia-smi did not answer within 20 s'),
      undefined,
    ])
    await gpus.read()
    const unresponsive = await gpus.read()
    expect(faults(unresponsive)).toEqual(['driver_silent'])
    expect(unresponsive.warnings.map((text) => render(text))).toEqual([
      'Failed to query the GPUs of this node: nvidia-smi did not answer within 20 s.',
    ])
    expect(offered(unresponsive.gpus)).toEqual([])
    expect([...unresponsive.usage.values()].map(({ processes }) => processes)).toEqual([undefined])
    expect(faults(await gpus.read())).toEqual(['driver_silent'])
    expect(gpus.state.answered.size).toBe(0)
  })

  test('drops a deleted MIG slice instead of marking it as lost', async () => {
    const whole = reading('a', 0, { mig_mode: true })
    const slice = reading('s', 0, { mig: { parent: 'a', profile: '1g.5gb' } })
    const gpus = watch([found(whole, slice), found(whole)])
    expect(offered((await gpus.read()).gpus)).toEqual(['s'])
    expect((await gpus.read()).gpus.map(({ uuid }) => uuid)).toEqual(['a'])
  })

  test.each([
    [['all'], ['a', 'b']],
    [['1'], ['b']],
    [['GPU-'], []],
    [['a'], ['a']],
  ])('marks the GPUs selected by --share-gpu %j as shared', async (shared, expected) => {
    const gpus = watch([found(reading('a', 0), reading('b', 1))], { shared })
    const { gpus: all } = await gpus.read()
    expect(all.filter((gpu) => gpu.shared).map(({ uuid }) => uuid)).toEqual(expected)
  })

  test("--share-gpu still applies to the same GPU after the GPU's index changes", async () => {
    const answers = [
      found(reading('a', 0), reading('b', 1), reading('c', 2)),
      found(reading('b', 0), reading('c', 1)),
    ]
    const gpus = watch(answers, { shared: ['1', '7'] })
    await gpus.read()
    const { gpus: all, warnings } = await gpus.read()
    expect(all.filter((gpu) => gpu.shared).map(({ uuid }) => uuid)).toEqual(['b'])
    expect(warnings.map((text) => render(text))).toEqual([
      '--share-gpu 7 does not match any GPU of this node.',
    ])
  })

  test('detects a GPU failure from an Xid error in the kernel log', async () => {
    const log = path.join(directory, 'kmsg')
    const line = (text: string) => `6,1234,5678,-;NVRM: ${text}\n`
    const xid = (bus: string, number: number) => line(`Xid (PCI:${bus}): ${number}, pid=1, name=python`)
    await writeFile(log, xid('0000:00:00', 31) + xid('0000:01:00', 79))
    const kernel = new KernelLog(log)
    const gpus = watch([found(reading('a', 0), reading('b', 1))], { kernel })
    const seen = await gpus.read()
    expect(faults(seen)).toEqual([null, 'gpu_failed'])
    expect(reasonView(seen.gpus[1]?.fault)?.message).toContain('fallen off the bus (Xid 79')
    await writeFile(log, line('loading NVIDIA UNIX x86_64 Kernel Module  550.90.07'), { flag: 'a' })
    expect(faults(await gpus.read())).toEqual([null, null])
    kernel.close()
  })
  test.each([
    'NVRM: Xid (PCI:0000:01:00): 154, GPU recovery action changed from 0x1 (GPU Reset Required) to 0x0 (None)',
    'submarine: reset 0000:01:00',
  ])('clears a GPU fault after the kernel logs: %s', async (line) => {
    const log = path.join(directory, 'kmsg')
    const failed = (bus: string) => `6,1,2,-;NVRM: Xid (PCI:${bus}): 119, pid=1, name=python\n`
    const resetRequired =
      '6,1,2,-;NVRM: Xid (PCI:0000:01:00): 154, GPU recovery action changed from 0x0 (None) to 0x1 (GPU Reset Required)\n'
    await writeFile(log, failed('0000:00:00') + failed('0000:01:00') + resetRequired)
    const kernel = new KernelLog(log)
    expect([...kernel.faults().keys()]).toEqual(['0000:00:00', '0000:01:00'])
    await writeFile(log, `12,1,2,-;${line}\n`, { flag: 'a' })
    expect([...kernel.faults().keys()]).toEqual(['0000:00:00'])
    kernel.close()
  })
  test.each([
    [[94], 'gpu_repair_pending'],
    [[48, 63, 94], 'gpu_repair_pending'],
    [[48], 'gpu_failed'],
    [[48, 94, 95], 'gpu_failed'],
    [[79, 94, 48], 'gpu_failed'],
  ])('judges a GPU with a pending repair and the Xids %j as %s', async (xids, code) => {
    const log = path.join(directory, 'kmsg')
    await writeFile(log, xids.map((xid) => `6,1,2,-;NVRM: Xid (PCI:0000:00:00): ${xid}, pid=1\n`).join(''))
    const kernel = new KernelLog(log)
    const gpus = watch([found(reading('a', 0, { fault: because('gpu_repair_pending', '') }))], { kernel })
    expect(faults(await gpus.read())).toEqual([code])
    kernel.close()
  })
  test('ignores GPU faults and resets that a task has forged in the name of a file', async () => {
    const log = path.join(directory, 'kmsg')
    const forged = ['NVRM: Xid (PCI:0000:01:00): 79', 'NVRM: loading NVIDIA', 'submarine: reset 0000:00:00']
    const crashes = forged.map(
      (name) => `6,1,2,-;python[7]: segfault at 0 ip 7f03 sp 7ff8 error 4 in ;${name}\n`,
    )
    await writeFile(log, ['6,1,2,-;NVRM: Xid (PCI:0000:00:00): 79, pid=1\n', ...crashes].join(''))
    const kernel = new KernelLog(log)
    expect([...kernel.faults().keys()]).toEqual(['0000:00:00'])
    kernel.close()
  })
  test('reports no GPU faults when the kernel log is unreadable', () => {
    expect(new KernelLog(path.join(directory, 'none')).faults().size).toBe(0)
  })
})

describe('tasks on a failed GPU', () => {
  const running = { ...taskRow({ gpus: ['a'], state: 'Running' }) }
  const state = (task = running) => ({ tasks: emptyState.tasks.set(task.id, task) })
  const faulty = (code: string) => reading('a', 0, { fault: because(code, 'it broke') }).gpu

  test('evicts a task from a failed GPU and gives the reason', () => {
    expect(
      evictionsFor(
        state(),
        'node-1',
        brokenDevices([faulty('gpu_lost')], [], () => true),
      ),
    ).toEqual([
      {
        type: 'workload.evict',
        id: 'exp-1',
        tasks: ['exp-1-worker-0'],
        eviction: {
          cause: 'device_lost',
          then: 'fail',
          reason: {
            code: 'device_lost',
            text: message('gpu.failed', { gpu: 'GPU 0 (NVIDIA L4, a)', cause: because('', 'it broke').text }),
          },
        },
      },
    ])
  })
  test('a restarted agent evicts a task from a missing GPU only if the driver confirms the loss', () => {
    const before = [reading('a', 0).gpu]
    expect(
      evictionsFor(
        state(),
        'node-1',
        brokenDevices([], before, () => true),
      ),
    ).toHaveLength(1)
    expect(brokenDevices([], before, () => false)).toEqual([])
  })
  test('does not evict tasks that a GPU fault does not affect or that are already evicted', () => {
    expect(brokenDevices([faulty('driver_silent'), faulty('gpu_repair_pending')], [], () => true)).toEqual([])
    const broken = [faulty('gpu_lost')]
    expect(evictionsFor(state({ ...running, gpus: ['b'] }), 'node-1', broken)).toEqual([])
    expect(evictionsFor(state({ ...running, node: 'node-2' }), 'node-1', broken)).toEqual([])
    expect(evictionsFor(state({ ...running, state: 'Failed' }), 'node-1', broken)).toEqual([])
    const evict = {
      cause: 'device_lost',
      then: 'fail',
      grace_seconds: 1,
      at: '',
      reason: running.reason,
    } as never
    expect(evictionsFor(state({ ...running, evict }), 'node-1', broken)).toEqual([])
    const another = {
      cause: 'retry',
      then: 'queue',
      grace_seconds: 1,
      at: '',
      reason: running.reason,
    } as never
    expect(evictionsFor(state({ ...running, evict: another }), 'node-1', broken)).toEqual([])
  })
})

describe('GPU processes', () => {
  const id = 'c'.repeat(64)
  const noTasks: Ours = { containers: new Map(), leaders: new Map() }

  async function process(
    pid: number,
    given: { cgroup?: string; parent?: number; group?: number; session?: number },
  ) {
    const at = path.join(directory, String(pid))
    await mkdir(at)
    const { cgroup = '0::/user.slice', parent = 1, group = pid, session = pid } = given
    await writeFile(path.join(at, 'cgroup'), `${cgroup}\n`)
    await writeFile(path.join(at, 'stat'), `${pid} (a (name) x) S ${parent} ${group} ${session} 0 -1\n`)
    await writeFile(path.join(at, 'comm'), 'trainer\n')
  }
  const owners = (ours: Ours | Error, threshold = 300 * MiB) =>
    new ProcessOwners({
      ours: () => (ours instanceof Error ? Promise.reject(ours) : Promise.resolve(ours)),
      threshold,
      proc: directory,
      passwd: path.join(directory, 'passwd'),
    })
  const raw = (
    pid: number,
    memory: number | null = 1024 * MiB,
    kind: 'compute' | 'graphics' = 'compute',
  ) => ({
    pid,
    name: 'python',
    memory,
    kind,
  })
  const tasks = async (of: ProcessOwners, ...pids: number[]) =>
    (await of.of([pids.map((pid) => raw(pid))]))[0]?.map(({ task }) => task)

  test('maps a GPU process to its task by container ID, with cgroup v1 and v2', async () => {
    await process(11, { cgroup: `0::/system.slice/docker-${id}.scope` })
    await process(12, { cgroup: `12:devices:/docker/${id}\n11:cpu:/docker/${id}` })
    await process(13, { cgroup: `0::/system.slice/docker-${'d'.repeat(64)}.scope` })
    const ours = { ...noTasks, containers: new Map([[id, 'task-1']]) }
    expect(await tasks(owners(ours), 11, 12, 13)).toEqual(['task-1', 'task-1', null])
  })

  test('maps a GPU process to its task by process group, session or ancestor', async () => {
    await process(21, { group: 20, session: 20 })
    await process(22, { session: 20 })
    await process(23, { parent: 20 })
    await process(24, { parent: 25 })
    await process(25, {})
    const ours = { ...noTasks, leaders: new Map([[20, 'task-2']]) }
    await process(20, {})
    expect(await tasks(owners(ours), 20, 21, 22, 23, 24)).toEqual([
      'task-2',
      'task-2',
      'task-2',
      'task-2',
      null,
    ])
  })

  test('a GPU is unschedulable when a compute process outside the cluster uses too much of its memory', async () => {
    for (const pid of [31, 32, 33, 34]) await process(pid, {})
    const uid = process31Owner()
    await writeFile(path.join(directory, 'passwd'), `root:x:0:0::/root:/bin/sh\nana:x:${uid}:1::/:/bin/sh\n`)
    const [list = []] = await owners(noTasks).of([
      [raw(31), raw(32, 299 * MiB), raw(33, 900 * MiB, 'graphics'), raw(34, null)],
    ])
    expect(list.map(({ blocking }) => blocking)).toEqual([true, false, false, true])
    expect(list[0]?.user).toBe(uid === 0 ? 'root' : 'ana')
    const [tiny = []] = await owners(noTasks, 100 * MiB).of([[raw(32, 299 * MiB)]])
    expect(tiny[0]?.blocking).toBe(true)
  })

  test("a GPU's process list includes processes that have exited or have no name", async () => {
    await process(41, {})
    const [list] = await owners(noTasks).of([
      [
        { ...raw(41), name: '' },
        { ...raw(99), name: '' },
      ],
    ])
    expect(list).toMatchObject([{ name: 'trainer' }, { name: 'unknown', user: null }])
  })

  test('caches which task owns a GPU process, but retries a failed lookup', async () => {
    await process(globalThis.process.pid, { cgroup: `0::/docker/${id}` })
    let lookups = 0
    let engineDown = true
    const of = new ProcessOwners({
      ours: () => {
        lookups++
        return engineDown
          ? Promise.reject(new Error('no engine'))
          : Promise.resolve({ ...noTasks, containers: new Map([[id, 't']]) })
      },
      threshold: MiB,
      proc: directory,
      passwd: '/etc/passwd',
    })
    const { pid } = globalThis.process
    expect(identify(pid)).toBeDefined()
    expect(await tasks(of, pid)).toEqual([null])
    engineDown = false
    expect(await tasks(of, pid)).toEqual(['t'])
    expect(await tasks(of, pid)).toEqual(['t'])
    expect(lookups).toBe(2)
  })

  const process31Owner = () => globalThis.process.getuid?.() ?? 0
})

test('marks a GPU as unschedulable, with a reason, if it is faulty or used outside the cluster', () => {
  const gpu = (uuid: string, rest: object) => ({
    uuid,
    utilization_percent: 0,
    memory_used: 0,
    temperature_c: 0,
    power_w: 0,
    ...rest,
  })
  const external = {
    pid: 7,
    user: 'eva',
    name: 'ollama',
    memory: 2048 * MiB,
    kind: 'compute',
    task: null,
    blocking: true,
  }
  const usage = {
    gpus: [
      gpu('a', { processes: [external] }),
      gpu('b', { fault: because('gpu_lost', 'gone') }),
      gpu('c', { processes: [{ ...external, task: 't', blocking: false }] }),
    ],
  } as unknown as Usage
  expect([...blockedGpus(['a', 'b', 'c'], usage)]).toEqual([
    [
      'a',
      {
        code: 'gpu_in_use',
        text: message('gpu.in_use', {
          processes: [message('gpu.process', { name: 'ollama', pid: 7, user: 'eva', memory: 2 * 1024 ** 3 })],
        }),
      },
    ],
    ['b', because('gpu_lost', 'gone')],
  ])
  // The agent has just started, so GPU usage is not known yet.
  const unseen = { code: 'gpu_unseen', text: message('gpu.unseen') }
  expect([...blockedGpus(['a'], null)]).toEqual([['a', unseen]])
  expect([...blockedGpus(['a', 'd'], { ...usage, gpus: [] })].map(([, why]) => why.code)).toEqual([
    'gpu_unseen',
    'gpu_unseen',
  ])
})
