import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import pino from 'pino'
import { afterEach, expect, test, vi } from 'vitest'
import { type Gpu, isFinal } from '../../../contract/index.ts'
import { reasonView } from '../../../contract/messages/cluster.ts'
import type { Server } from '../../../contract/workload/server.ts'
import { cleanUp, later } from '../../peers/testing/agent.ts'
import { TaskPorts } from '../attempt/task-ports.ts'
import { ProcessRuntime } from '../runtimes/process/runtime.ts'
import { NodeReconciler } from '../reconcile.ts'
import { DoubleCluster } from '../testing/cluster.ts'
import { resources, taskRow, workloadRow } from '../testing/rows.ts'
import { DoubleBlobs, DoubleSpace, DoubleStreams } from '../testing/store.ts'
import type { RunnerContext, RunnerTiming } from '../attempt/context.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { Launch } from '../attempt/runtime.ts'
import { withServer } from './server.ts'

afterEach(cleanUp)

const task = 'exp-1-worker-0'
/** `/status/N` sets the health status, and `/busy` blocks the only thread. */
const program = `let status = 200
require('http').createServer(({ url }, response) => {
  if (url.startsWith('/status/')) status = +url.slice(8)
  if (url === '/busy') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000)
  response.statusCode = url === '/health' ? status : 200
  response.end([process.env.URL, process.env.PORT].join(' '))
}).listen({port}, '{host}')`

interface ServeOptions extends Partial<Server> {
  readonly command?: string[]
  readonly timing?: Partial<RunnerTiming>
}

/** Runs a replica as a real process. */
async function serve({ command = [process.execPath, '-e', program], timing, ...given }: ServeOptions = {}) {
  const dataDir = await mkdtemp(path.join(os.tmpdir(), 'server-'))
  const runtime = new ProcessRuntime({ folder: path.join(dataDir, 'processes') })
  later(async () => {
    for (const found of await runtime.list()) await runtime.stop(found, 0)
    await rm(dataDir, { recursive: true, maxRetries: 5 })
  })
  const server = { health_path: '/health', start_seconds: 60, drain_seconds: 60, ...given }
  const roles = { worker: { replicas: 1, resources, command, env: { URL: '{host}:{port}' }, server } }
  const workload = workloadRow({ kind: 'replica', spec: { ...workloadRow().spec, roles } })
  const cluster = new DoubleCluster(workload)
  const ports = new TaskPorts()
  const level = { free: Infinity, floor: 0 }
  const options = {
    cluster,
    ports,
    dataDir,
    runtimes: [runtime],
    nodeId: 'node-1',
    blobs: new DoubleBlobs(),
    streams: new DoubleStreams(),
    space: new DoubleSpace(),
    diskLevels: () => ({ files: level, layers: level, inodes: level }),
    api: { url: () => 'http://agent.example' },
    log: pino({ level: 'silent' }),
    timing: { probe: 20, retry: 20, ...timing },
  }
  const startAgent = async () => {
    const reconciler = new NodeReconciler(options)
    later(() => reconciler.stop())
    await reconciler.start()
    return reconciler
  }
  const connect = (port = cluster.task()?.server?.port ?? 0) => ports.connect(task, 1, port)
  return {
    cluster,
    connect,
    startAgent,
    reconciler: await startAgent(),
    get: async (url: string, socket = connect()) => {
      ;(await socket).write(`GET ${url} HTTP/1.0\r\n\r\n`)
      return (await text(await socket)).split('\r\n\r\n')[1]
    },
    until: (ready: boolean) => cluster.untilTask((row) => row.server?.ready === ready),
    stop: (kill_requested = false) =>
      cluster.change({
        workload: { ...workload, stop_requested: true, ...(kill_requested && { kill_requested }) },
      }),
    ended: async () => {
      await cluster.untilTask((row) => isFinal(row.state))
      return { ...cluster.task(), reason: reasonView(cluster.task()?.reason ?? null) }
    },
  }
}

async function otherService(port = 0): Promise<number> {
  const server = createServer((_, response) => response.end()).listen(port, '127.0.0.1')
  await once(server, 'listening')
  later(() => void server.close())
  return (server.address() as AddressInfo).port
}

test("a server task's port stays reachable after an agent restart, even without a leader", async () => {
  const { cluster, reconciler, startAgent, connect, get, until } = await serve()
  await until(true)
  const port = cluster.task()?.server?.port
  expect(await get('/')).toBe(`127.0.0.1:${port} ${port}`)
  await expect(connect(await otherService())).rejects.toThrow('no process of the task listens on it')
  await reconciler.stop()
  await expect(connect()).rejects.toThrow('is not running')
  cluster.setLeader(false)
  await startAgent()
  expect(await vi.waitFor(() => get('/'), 10_000)).toContain(port)
})

test('a server task that is too busy for its health check stays ready', async () => {
  const { cluster, get, until } = await serve({ timing: { probeTimeout: 200 } })
  await until(true)
  await get('/busy')
  expect(cluster.proposed.filter(({ type }) => type === 'task.server')).toHaveLength(1)
})

test('a server task becomes ready again when its health check recovers', async () => {
  const { cluster, get, until } = await serve()
  await until(true)
  await get('/status/503')
  await until(false)
  await get('/status/200')
  await until(true)
  expect(cluster.task()).toMatchObject({ state: 'Running', attempt: 1 })
})

test('fails a server task whose health check keeps returning errors', async () => {
  const { get, until, ended } = await serve({ timing: { unready: 100 } })
  await until(true)
  await get('/status/500')
  expect(await ended()).toMatchObject({
    state: 'Failed',
    reason: { code: 'unhealthy', message: expect.stringContaining('GET /health: HTTP 500') },
  })
})

test('a stopping server task refuses new connections and lets open ones finish', async () => {
  const { connect, get, until, stop, ended } = await serve()
  await until(true)
  const open = await connect()
  stop()
  await vi.waitFor(() => expect(get('/')).rejects.toThrow('is being stopped'), 10_000)
  expect(await get('/busy', Promise.resolve(open))).toContain('127.0.0.1')
  expect(await ended()).toMatchObject({ state: 'Stopped', exit_code: 143, artifacts: null })
})

test.each([
  ['the drain timeout', { drain_seconds: 1 }, false],
  ['a kill request', {}, true],
])('a stopping server task no longer waits for open connections after %s', async (_, given, kill) => {
  const { connect, until, stop, ended } = await serve(given)
  await until(true)
  ;(await connect()).write('GET')
  stop(kill)
  expect((await ended()).state).toBe('Stopped')
})

test('a server task that exits before it is ready fails with the error from its log', async () => {
  const lines = [
    'Traceback:',
    `\x1b[31mValueError: bad weights hf_${'a1'.repeat(17)}`,
    'ERROR: Exiting.',
    '--',
  ]
  const { ended } = await serve({ command: ['printf', '%s\\n', ...lines] })
  expect(await ended()).toMatchObject({
    state: 'Failed',
    reason: { message: 'The server exited with code 0. From its log: ValueError: bad weights ***' },
  })
})

test('a server task that never opens its port fails at its startup timeout, with a hint', async () => {
  const { ended } = await serve({ command: ['sh', '-c', 'echo loading; sleep 600'], start_seconds: 1 })
  expect((await ended()).reason?.message).toMatch(/within 1 s.*connection refused.*0\.0\.0\.0.*: loading$/)
})

test('extends the startup timeout of a server that keeps reading, but at most eightfold', async () => {
  let pagedIn = 0
  using _ = vi
    .spyOn(ProcessRuntime.prototype, 'counters')
    .mockImplementation(async () => ({ cpuSeconds: 1, memory: 1, pagedIn: (pagedIn += 1024 ** 3) }))
  const { ended } = await serve({ command: ['sleep', '600'], start_seconds: 0.25 })
  expect((await ended()).reason?.message).toContain('within 2 s')
})

test('fails a server task with port_taken when another process listens on its port', async () => {
  const command = ['sleep', '600']
  const before = await serve({ command, port: await otherService() })
  expect(await before.ended()).toMatchObject({ reason: { code: 'port_taken' }, started_at: null })
  const port = 19_000 + (process.pid % 1000)
  const after = await serve({ command, port })
  await after.cluster.untilTask((row) => row.state === 'Running')
  await otherService(port)
  expect((await after.ended()).reason?.code).toBe('port_taken')
  expect(after.cluster.task()?.server).toBeUndefined()
})

test.each([
  ['unified memory', { memory: null, compute_capability: '12.1' }, '0.279'],
  ['its own memory', { memory: 24 * 2 ** 30, compute_capability: '8.6' }, '0.92'],
])(
  'a server task with 40 GiB of 120 gets a fraction of a GPU with %s',
  async (_, gpu: Partial<Gpu>, fraction) => {
    const inventory = { memory: 120 * 2 ** 30, gpus: [{ uuid: 'GPU-0', ...gpu }] }
    const cluster = { state: () => ({ nodes: new Map([['node-1', { inventory }]]) }) }
    const row = taskRow({ gpus: ['GPU-0'], resources: { ...resources, memory: 40 * 2 ** 30 } })
    const launch = await withServer(
      { command: ['{vllm_fraction}'], env: {} } as unknown as Launch,
      { task: row, server: {}, record: { port: 1 } } as Attempt,
      { cluster, node: 'node-1', runtime: {} } as unknown as RunnerContext,
    )
    expect(launch.command).toEqual([fraction])
  },
)
