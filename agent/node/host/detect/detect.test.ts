import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import pino from 'pino'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { Inventory, Usage } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { needs } from '../../../../test/setup/needs.ts'
import { DoubleCluster } from '../../testing/cluster.ts'
import { allocatable } from './allocatable.ts'
import type { GpuState } from './gpu-watch.ts'
import { detectInventory } from './inventory.ts'
import { NodeReporter } from './reporter.ts'
import { cpuPercent, parseCpu, parseMeminfo, UsageReader } from './usage.ts'

const GiB = 1024 ** 3
const gpuOf = (uuid: string, index = 0) => ({
  uuid,
  index,
  vendor: 'nvidia' as const,
  model: 'X',
  memory: 24 * GiB,
})

let directory: string
beforeEach(async () => {
  directory = await mkdtemp(path.join(os.tmpdir(), 'detect-'))
})
afterEach(() => rm(directory, { recursive: true }))

const inventory = (change: Partial<Inventory> = {}): Inventory => ({
  hostname: 'host',
  os: 'Debian 12',
  kernel: '6.1',
  arch: 'x64',
  cpu: { model: 'a CPU', cores: 16 },
  memory: 128 * GiB,
  disk: { path: '/data', total: 1000 * GiB, free: 500 * GiB },
  gpus: ['GPU-aaaaaaaa-1', 'GPU-bbbbbbbb-2'].map((uuid, index) => ({
    uuid,
    index,
    vendor: 'nvidia' as const,
    model: 'X',
    memory: 24 * GiB,
  })),
  docker: null,
  runtimes: ['docker'],
  default_image: null,
  agent_version: '0.1.0',
  node_version: 'v24',
  ...change,
})

describe('allocatable resources', () => {
  test('reserves half a core and 5 % of the memory for the host', () => {
    expect(allocatable(inventory())).toEqual({
      resources: { cpu: 15.5, memory: Math.floor(128 * 0.95 * GiB), gpu: 2, disk: 900 * GiB },
      gpus: ['GPU-aaaaaaaa-1', 'GPU-bbbbbbbb-2'],
    })
  })
  test('reserves 2 GiB of memory on a small host, and half on a very small host', () => {
    expect(allocatable(inventory({ memory: 16 * GiB })).resources.memory).toBe(14 * GiB)
    expect(allocatable(inventory({ memory: GiB, cpu: { model: '', cores: 1 } })).resources).toMatchObject({
      memory: GiB / 2,
      cpu: 0.5,
    })
  })
  test("a node offers the resources set in its configuration, up to the host's capacity", () => {
    const share = { cpu: 2, memory: 3 * GiB, gpus: ['GPU-bbbbbbbb-2'] }
    expect(allocatable(inventory(), share)).toMatchObject({
      resources: { cpu: 2, memory: 3 * GiB, gpu: 1 },
      gpus: ['GPU-bbbbbbbb-2'],
    })
    expect(allocatable(inventory(), { cpu: 99, memory: 999 * GiB }).resources).toMatchObject({
      cpu: 16,
      memory: 128 * GiB,
    })
  })
  test('selects GPUs by UUID prefix or index', () => {
    const gpus = (...given: string[]) => allocatable(inventory(), { gpus: given }).gpus
    expect(gpus('1')).toEqual(['GPU-bbbbbbbb-2'])
    expect(gpus('GPU-aaaa')).toEqual(['GPU-aaaaaaaa-1'])
    expect(gpus('GPU-')).toEqual([])
    expect(gpus()).toEqual([])
  })
})

test('the detected hardware of this host matches the node inventory schema', async () => {
  const found = await detectInventory({
    dataDir: directory,
    engine: null,
    processRuntime: true,
    defaultImage: 'python:3.12',
    agentVersion: '0.1.0',
    gpus: () => Promise.resolve([gpuOf('GPU-1')]),
  })
  expect(Inventory.parse(found)).toEqual(found)
  expect(found).toMatchObject({
    hostname: os.hostname(),
    memory: os.totalmem(),
    cpu: { cores: os.availableParallelism() },
    docker: null,
    runtimes: ['process'],
    gpus: [{ uuid: 'GPU-1' }],
  })
  expect(found.kerberos !== undefined, 'kinit').toBe(!needs.kerberos.skip)
  expect(found.disk.total).toBeGreaterThan(found.disk.free)
})

describe('live resource usage', () => {
  const times = (busy: number, idle: number) => ({ idle, total: busy + idle })
  test.each([
    [times(0, 0), times(25, 75), 25],
    [times(10, 10), times(20, 10), 100],
    [times(10, 10), times(10, 10), 0],
    // Idle time may run backwards on some kernels.
    [times(10, 50), times(30, 45), 100],
  ])('computes CPU usage between %j and %j as %d %%', (before, after, expected) => {
    expect(cpuPercent(before, after)).toBe(expected)
  })
  test('counts I/O wait as idle CPU time, and does not count guest time twice', () => {
    expect(parseCpu('cpu  10 20 30 400 50 6 7 8 9 9\ncpu0 1 1 1 1 1 1 1 1 1 1\n')).toEqual({
      idle: 450,
      total: 531,
    })
    expect(() => parseCpu('')).toThrow()
  })
  test('counts reclaimable kernel caches as available host memory', () => {
    expect(parseMeminfo('MemTotal:  1000 kB\nMemFree:  1 kB\nMemAvailable:   600 kB\n')).toEqual({
      total: 1000 * 1024,
      available: 600 * 1024,
    })
    expect(() => parseMeminfo('')).toThrow()
  })

  test('returns cached GPU usage immediately, and runs one GPU query at a time', async () => {
    const figures = {
      utilization_percent: 5,
      memory_used: 7,
      temperature_c: 30,
      power_w: null,
      processes: [],
    }
    const stateOf = (utilization_percent: number): GpuState => ({
      gpus: [gpuOf('GPU-1')],
      usage: new Map([['GPU-1', { uuid: 'GPU-1', ...figures, utilization_percent }]]),
      minors: new Map(),
      answered: new Set(['nvidia' as const]),
      warnings: [message('gpu.unreadable', { cause: 'it hangs' })],
    })
    const answer = Promise.withResolvers<GpuState>()
    const gpus = {
      state: stateOf(5),
      calls: 0,
      read() {
        this.calls++
        return answer.promise.then((next) => (this.state = next))
      },
    }
    const reader = new UsageReader({ gpus, space: { free: () => 1, total: () => 9, low: () => true } })
    const first = reader.read()
    expect(Usage.parse(first)).toEqual(first)
    expect(first).toMatchObject({
      disk_low: true,
      disk_free: 1,
      disk_total: 9,
      gpus: [{ utilization_percent: 5 }],
      warnings: [expect.stringContaining('hangs')],
    })
    reader.read()
    expect(gpus.calls).toBe(1)
    answer.resolve(stateOf(80))
    await reader.settled()
    expect(reader.read().gpus).toMatchObject([{ utilization_percent: 80 }])
    await reader.settled()
  })
  test.each([
    [100, 3000],
    [2000, 10_000],
    [60_000, 15_000],
  ])('after a GPU reading of %d ms, the next one waits %d ms', async (readingMs, pauseMs) => {
    vi.useFakeTimers({ toFake: ['performance'] })
    onTestFinished(() => void vi.useRealTimers())
    const state = { gpus: [{ uuid: 'a' }], usage: new Map(), warnings: [] } as unknown as GpuState
    const read = vi.fn(async () => (vi.advanceTimersByTime(readingMs), state))
    const space = { free: () => 1, total: () => 9, low: () => false }
    const reader = new UsageReader({ gpus: { state, read }, space })
    const readings: number[] = []
    for (const ms of [0, pauseMs - 1, 1]) {
      vi.advanceTimersByTime(ms)
      reader.read()
      await reader.settled()
      readings.push(read.mock.calls.length)
    }
    expect(readings).toEqual([1, 1, 2])
  })
})

describe('the node inventory report', () => {
  const start = async (
    cluster: DoubleCluster,
    detect: () => Promise<Inventory>,
    address = () => 'a:7460',
  ) => {
    const reporter = new NodeReporter({ cluster, detect, address, log: pino({ level: 'silent' }) })
    await reporter.start()
    return reporter
  }

  test('a node reports its hardware at startup and on changes, except small changes in free disk', async () => {
    const cluster = new DoubleCluster()
    let now = inventory()
    let address = 'a:7460'
    const reporter = await start(
      cluster,
      () => Promise.resolve(now),
      () => address,
    )
    expect(cluster.proposed).toMatchObject([
      { type: 'node.report', node: 'node-1', address: 'a:7460', allocatable: { cpu: 15.5, gpu: 2 } },
    ])
    now = inventory({ disk: { path: '/data', total: 1000 * GiB, free: 490 * GiB } })
    await reporter.check()
    expect(cluster.proposed).toHaveLength(1)
    now = inventory({ gpus: [] })
    await reporter.check()
    expect(cluster.proposed.at(-1)).toMatchObject({ gpus: [], allocatable: { gpu: 0 } })
    address = 'b:7460'
    await reporter.check()
    now = inventory({ gpus: [], disk: { path: '/data', total: 1000 * GiB, free: 400 * GiB } })
    await reporter.check()
    expect(cluster.proposed).toHaveLength(4)
    await reporter.stop()
    // A restarted agent does not repeat an unchanged report.
    await (
      await start(
        cluster,
        () => Promise.resolve(now),
        () => address,
      )
    ).stop()
    expect(cluster.proposed).toHaveLength(4)
  })

  test('a node reports a stopped Docker Engine but not a restart, and soon reports its return', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
    onTestFinished(() => void vi.useRealTimers())
    const docker = { version: '28.5', api: '1.47', storage_driver: 'overlay2', cgroup: '2', runtimes: [] }
    const up = inventory({ docker, runtimes: ['docker'] })
    const down = inventory({ docker: null, runtimes: [] })
    const cluster = new DoubleCluster()
    let now = up
    const reporter = await start(cluster, () => Promise.resolve(now))
    const detectFor = async (found: Inventory, ms: number) => {
      now = found
      await reporter.check()
      await vi.advanceTimersByTimeAsync(ms)
    }
    for (const restart of [1, 2]) {
      await detectFor(down, 50_000)
      await detectFor(up, 50_000)
      expect(cluster.proposed, `restart ${restart}`).toHaveLength(1)
    }
    await detectFor(down, 70_000)
    expect(cluster.proposed.slice(1)).toMatchObject([{ inventory: { docker: null, runtimes: [] } }])
    now = up
    await vi.advanceTimersByTimeAsync(10_000)
    expect(cluster.proposed.slice(2)).toMatchObject([{ inventory: { docker, runtimes: ['docker'] } }])
    await reporter.stop()
  })

  test('a node retries reporting its hardware when there is no leader or detection fails', async () => {
    const cluster = new DoubleCluster()
    cluster.setLeader(false)
    let broken = false
    const reporter = await start(cluster, () =>
      broken ? Promise.reject(new Error('no /proc')) : Promise.resolve(inventory()),
    )
    expect(cluster.proposed).toEqual([])
    cluster.setLeader(true)
    broken = true
    await reporter.check()
    expect(cluster.proposed).toEqual([])
    broken = false
    await reporter.check()
    expect(cluster.proposed).toHaveLength(1)
    await reporter.stop()
  })
})
