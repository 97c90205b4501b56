import { createHash } from 'node:crypto'
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { Readable } from 'node:stream'
import pino from 'pino'
import { create } from 'tar'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { isFinal } from '../../contract/index.ts'
import { reasonView } from '../../contract/messages/cluster.ts'
import type { StoredOutput, PastAttempt } from '../state/state.ts'
import { DoubleBlobs, DoubleSpace, DoubleStreams } from './testing/store.ts'
import { DoubleCluster } from './testing/cluster.ts'
import { DoubleRuntime } from './testing/runtime.ts'
import { workloadRow, resources, taskRow } from './testing/rows.ts'
import { entriesOf, manifestOf } from '../store/testing/trees.ts'
import { NodeReconciler } from './reconcile.ts'
import { type Exit, StartFailure } from './runtime.ts'
import { because } from '../cluster/testing/reasons.ts'

const task = 'exp-1-worker-0'
let dataDir: string
let cluster: DoubleCluster
let runtime: DoubleRuntime
let blobs: DoubleBlobs
let streams: DoubleStreams
let space: DoubleSpace
const running = new Set<NodeReconciler>()

beforeEach(async () => {
  dataDir = await mkdtemp(path.join(os.tmpdir(), 'reconcile-'))
  cluster = new DoubleCluster()
  runtime = new DoubleRuntime()
  blobs = new DoubleBlobs()
  streams = new DoubleStreams()
  space = new DoubleSpace()
})

afterEach(async () => {
  for (const reconciler of running) await reconciler.stop()
  running.clear()
  await rm(dataDir, { recursive: true })
})

/** An agent's start. What a killed one had in memory is not there: only the host, the store and the cluster are. */
async function agent(): Promise<NodeReconciler> {
  const reconciler = new NodeReconciler({
    cluster,
    blobs,
    streams,
    space,
    diskLevels: () => {
      const level = { free: space.full ? 0 : Infinity, floor: 32 * 1024 ** 2 }
      return { files: level, layers: level, inodes: { ...level, free: Infinity } }
    },
    runtimes: [runtime],
    dataDir,
    api: { url: (name) => `http://agent.example/${name}` },
    nodeId: 'node-1',
    log: pino({ level: process.env['LOG_LEVEL'] ?? 'silent' }),
    periodMs: 20,
    timing: {
      grace: 3000,
      retry: 5,
      startPatience: 200,
      copyPatience: 50,
      keepPatience: 50,
      disk: 5,
      room: 5,
    },
  })
  running.add(reconciler)
  await reconciler.start()
  return reconciler
}

/** The agent ends without a chance to do anything: nothing but `leave` reaches its runners. */
async function kill(reconciler: NodeReconciler): Promise<void> {
  running.delete(reconciler)
  await reconciler.stop()
}

const isRunning = () => cluster.untilTask((row) => row.state === 'Running')
const isOver = () => cluster.untilTask((row) => isFinal(row.state))
const finals = () => cluster.applied.filter((report) => isFinal(report.state))

/** Polls what no event tells; the test's own time limit ends a wait in vain. */
async function until(met: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await met())) await new Promise((resolve) => setTimeout(resolve, 5))
}
const taskDirectories = async () =>
  (await readdir(path.join(dataDir, 'tasks'))).filter((name) => name !== '.caches')
const isTidy = () =>
  until(async () => {
    const notes = (await readdir(path.join(dataDir, 'node'))).filter((name) => name.endsWith('.json'))
    return notes.length === 0 && (await taskDirectories()).length === 0
  })

test('a placed task is prepared, started, watched, kept and reported', async () => {
  await agent()
  await isRunning()
  const [launch] = runtime.started
  expect(launch).toMatchObject({ task, attempt: 1, command: ['true'], caFile: null })
  expect(launch?.env).toMatchObject({
    GREETING: 'hello',
    SUBMARINE_API: 'http://agent.example/process',
    SUBMARINE_EXPERIMENT_ID: 'exp-1',
    SUBMARINE_TASK: task,
    SUBMARINE_ROLE: 'worker',
    SUBMARINE_INDEX: '0',
    SUBMARINE_REPLICAS: '1',
    SUBMARINE_ATTEMPT: '1',
  })
  const token = launch?.env['SUBMARINE_TOKEN'] ?? ''
  expect(cluster.applied[0]).toMatchObject({
    state: 'Starting',
    token_sha256: createHash('sha256').update(token).digest('hex'),
  })

  await writeFile(path.join(launch?.outputFolder ?? '', 'model.json'), '{}')
  runtime.get().print('one', 'two')
  runtime.get().end()
  await isOver()
  const row = cluster.task()
  expect(row).toMatchObject({ state: 'Succeeded', exit_code: 0, reason: null, metrics: null })
  expect(row?.artifacts).toMatchObject({ files: 1, bytes: 2, holders: ['node-1', 'node-2'] })
  const manifest = blobs.held.get(row?.artifacts?.sha256 ?? '')?.toString() ?? ''
  expect(JSON.parse(manifest.split('\n')[1] ?? '')).toMatchObject({
    path: 'output/model.json',
    bytes: 2,
    sha256: createHash('sha256').update('{}').digest('hex'),
  })
  expect(streams.lines()).toEqual(['one', 'two'])
  expect(row?.log).toMatchObject({ files: 1, holders: ['node-1', 'node-2'] })
  expect(cluster.applied.map(({ state }) => state)).toEqual(['Starting', 'Running', 'Succeeded'])
  await isTidy()
  expect(runtime.removed).toEqual([`${task}/1`])
})

test('metrics that were logged are sealed with the end', async () => {
  await agent()
  await isRunning()
  const key = { task, attempt: 1, kind: 'metrics' } as const
  await streams.append(key, [{ k: 'loss', v: 1, n: 0, t: '2026-01-01T00:00:00Z' }])
  runtime.get().end()
  await isOver()
  expect(cluster.task()?.metrics?.bytes).toBe(await streams.size(key))
})

test.each([
  [{ exitCode: 3 }, 'exit_code', /Exited with code 3/],
  [{ exitCode: 137 }, 'exit_code', /killed by SIGKILL/],
  [{ exitCode: 127 }, 'exit_code', /not found/],
  [{ exitCode: 137, oomKilled: true }, 'oom_killed', /Out of memory .* limit of 1 GiB/],
  [{ exitCode: null, failure: because('container_lost', 'It vanished.') }, 'container_lost', /vanished/],
])('the end %j is told as %s', async (exit, code, message) => {
  await agent()
  await isRunning()
  runtime.get().end(exit)
  await isOver()
  expect(cluster.task()).toMatchObject({ state: 'Failed', exit_code: exit.exitCode, reason: { code } })
  expect(reasonView(cluster.task()?.reason)?.message).toMatch(message)
})

test('an attempt that cannot start fails and says why', async () => {
  runtime.startError = new StartFailure('image_missing', because('', 'No such image; load it.').text)
  await agent()
  await isOver()
  expect(cluster.task()).toMatchObject({
    state: 'Failed',
    exit_code: null,
    reason: because('image_missing', 'No such image; load it.'),
  })
  await isTidy()
})

test('a start that fails for the moment is tried again', async () => {
  runtime.startError = new Error('connect ECONNREFUSED')
  await agent()
  await isRunning()
  expect(runtime.started).toHaveLength(1)
})

test('a task for a runtime that this agent does not have fails and says so', async () => {
  cluster = new DoubleCluster(workloadRow(), taskRow({ runtime: 'docker' }))
  await agent()
  await isOver()
  expect(cluster.task()?.reason).toMatchObject({ code: 'runtime_missing' })
})

test('nothing is started on a disk that is nearly full', async () => {
  space.full = true
  await agent()
  await isOver()
  expect(cluster.task()?.reason?.code).toBe('disk_low')
  expect(runtime.started).toEqual([])
})

test('code that fills the disk while it is unpacked fails the task, and says so', async () => {
  const { sha256 } = await blobs.put(Readable.from(create({ cwd: import.meta.dirname }, ['runtime.ts'])))
  const experiment = workloadRow()
  cluster = new DoubleCluster({ ...experiment, spec: { ...experiment.spec, code: { upload: sha256 } } })
  const open = blobs.open.bind(blobs)
  vi.spyOn(blobs, 'open').mockImplementation(async (...asked) => {
    space.full = true
    return open(...asked)
  })
  await agent()
  await isOver()
  expect(reasonView(cluster.task()?.reason)).toMatchObject({
    code: 'disk_low',
    message: expect.stringContaining(
      'Insufficient disk space on the node for the uploaded code: Only 10 MiB are free.',
    ) as string,
  })
  expect(runtime.started).toEqual([])
  await isTidy()
})

test('code that is not there any more fails the task', async () => {
  const experiment = workloadRow()
  cluster = new DoubleCluster({
    ...experiment,
    spec: { ...experiment.spec, code: { upload: 'a'.repeat(64) } },
  })
  await agent()
  await isOver()
  expect(cluster.task()?.reason?.code).toBe('code_missing')
})

test('code that is no archive fails the task', async () => {
  const { sha256 } = await blobs.put(Readable.from(['not a tar file'.repeat(99)]))
  const experiment = workloadRow()
  cluster = new DoubleCluster({ ...experiment, spec: { ...experiment.spec, code: { upload: sha256 } } })
  await agent()
  await isOver()
  expect(cluster.task()?.reason?.code).toBe('code_invalid')
})

test('an attempt goes on with what the last one that ran left, whatever became of those between', async () => {
  const file = await blobs.put(Readable.from(['step 900']))
  const manifest = await blobs.put(
    Readable.from([manifestOf(entriesOf({ 'last/model.pt': '' }, 'output/', () => file))]),
  )
  const kept = { ...manifest, files: 1, holders: ['node-1'] }
  const part = { files: 1, bytes: 1, sha256: 'f'.repeat(64), holders: ['node-1'] }
  const past = (attempt: number, started_at: string | null, artifacts: StoredOutput | null): PastAttempt => ({
    ...{ attempt, started_at, artifacts, node: 'node-2', gpus: [], reason: null, exit_code: null },
    ...{ finished_at: '2026-01-03T00:00:00Z', log: null, metrics: null },
  })
  const began = '2026-01-01T00:00:00Z'
  // Preempted with its checkpoint; lost with its node; ended while its files were still brought.
  cluster = new DoubleCluster(
    workloadRow(),
    taskRow({ attempt: 4, past: [past(1, began, kept), past(2, began, null), past(3, null, part)] }),
  )
  await agent()
  await isRunning()
  const { outputFolder = '' } = runtime.started[0] ?? {}
  expect(await readFile(path.join(outputFolder, 'last/model.pt'), 'utf8')).toBe('step 900')
})

test('an attempt starts from the previous sync if the newest outputs are lost, and says so', async () => {
  const file = await blobs.put(Readable.from(['step 800']))
  const manifest = manifestOf(entriesOf({ 'model.pt': '' }, 'code/', () => file))
  const previous = { ...(await blobs.put(Readable.from([manifest]))), files: 1, holders: ['node-1'] }
  const artifacts = { files: 1, bytes: 1, sha256: 'f'.repeat(64), holders: ['node-2'], previous }
  const times = { started_at: '2026-01-01T00:00:00Z', finished_at: '2026-01-03T00:00:00Z' }
  const before = {
    attempt: 1,
    node: 'node-2',
    gpus: [],
    reason: null,
    exit_code: null,
    log: null,
    artifacts,
    ...times,
  }
  cluster = new DoubleCluster(workloadRow(), taskRow({ attempt: 2, past: [before] }))
  await agent()
  await isRunning()
  expect(await readFile(path.join(runtime.started[0]?.codeFolder ?? '', 'model.pt'), 'utf8')).toBe('step 800')
  expect(streams.lines(task, 2).at(-1)).toContain('Restored the sync of')
})

test('a request to stop ends the task with its grace, and what it left is kept', async () => {
  await agent()
  await isRunning()
  await writeFile(path.join(runtime.started[0]?.outputFolder ?? '', 'half.bin'), 'x')
  cluster.change({ workload: workloadRow({ stop_requested: true }) })
  await isOver()
  expect(runtime.stopped).toEqual([{ task, attempt: 1, grace: 3 }])
  expect(cluster.task()).toMatchObject({ state: 'Stopped', exit_code: 143, artifacts: { files: 1 } })
})

test('a task that is to stop before it starts never starts', async () => {
  cluster = new DoubleCluster(workloadRow({ stop_requested: true }))
  await agent()
  await isOver()
  expect(cluster.task()).toMatchObject({ state: 'Stopped', exit_code: null })
  expect(runtime.started).toEqual([])
})

test('a time limit ends the task, counted from its start and not from the restart of the agent', async () => {
  cluster = new DoubleCluster(workloadRow({ timeout: 3600 }), taskRow({ state: 'Running' }))
  runtime.hold(task, 1, new Date(Date.now() - 3601_000).toISOString())
  await agent()
  await isOver()
  expect(cluster.task()).toMatchObject({ state: 'Failed', reason: { code: 'timeout' } })
  expect(reasonView(cluster.task()?.reason)?.message).toContain('1 hour')
})

test('a task that holds more disk than it asked for is stopped, and says so', async () => {
  const row = taskRow({ resources: { ...resources, disk: 1024 ** 2 } })
  cluster = new DoubleCluster(workloadRow(), row)
  await agent()
  await isRunning()
  await writeFile(path.join(runtime.started[0]?.outputFolder ?? '', 'core'), Buffer.alloc(2 * 1024 ** 2, 1))
  await isOver()
  expect(cluster.task()).toMatchObject({ state: 'Failed', reason: { code: 'disk_exceeded' } })
  expect(reasonView(cluster.task()?.reason)?.message).toMatch(
    /^Stopped because the task used [12](\.\d)? MiB of disk, more than the 1 MiB that it requested/,
  )
})

test('a task that asked for no disk is stopped when it fills the host, and says so', async () => {
  await agent()
  await isRunning()
  space.full = true
  await writeFile(path.join(runtime.started[0]?.outputFolder ?? '', 'core'), Buffer.alloc(65 * 1024 ** 2, 1))
  await isOver()
  expect(cluster.task()).toMatchObject({ state: 'Failed', reason: { code: 'disk_exceeded' } })
  expect(reasonView(cluster.task()?.reason)?.message).toMatch(
    /^Stopped because the node's disk was nearly full .*--disk 50Gi/,
  )
})

test('with no leader nothing is started, and what runs goes on', async () => {
  cluster.setLeader(false)
  await agent()
  await until(async () => (await taskDirectories()).length > 0)
  expect(runtime.started).toEqual([])
  cluster.setLeader(true)
  await isRunning()
  cluster.setLeader(false)
  runtime.get().end({ exitCode: 4 })
  await until(async () => (await notes())[0]?.phase === 'collected')
  expect(cluster.task()?.state).toBe('Running')
  cluster.setLeader(true)
  await isOver()
  expect(cluster.task()).toMatchObject({ state: 'Failed', exit_code: 4 })
  expect(finals()).toHaveLength(1)
})

async function notes(): Promise<{ phase: string }[]> {
  const names = (await readdir(path.join(dataDir, 'node'))).filter((name) => name.endsWith('.json'))
  const read = async (name: string) => readFile(path.join(dataDir, 'node', name), 'utf8')
  return Promise.all(names.map(async (name) => JSON.parse(await read(name)) as { phase: string }))
}

test('an end found without a leader is reported once by the next agent', async () => {
  const first = await agent()
  await isRunning()
  cluster.setLeader(false)
  runtime.get().end({ exitCode: 5 })
  await until(async () => (await notes())[0]?.phase === 'collected')
  await kill(first)
  await agent()
  cluster.setLeader(true)
  await isOver()
  expect(finals()).toMatchObject([{ state: 'Failed', exit_code: 5 }])
  await isTidy()
})

test('a report whose outcome is not known is sent again and counts once', async () => {
  cluster.forget = 2
  await agent()
  await isRunning()
  cluster.forget = 3
  runtime.get().end()
  await isOver()
  await isTidy()
  expect(finals()).toHaveLength(1)
})

test('an agent that was killed takes its running task over: no second start, one log, one report', async () => {
  const first = await agent()
  await isRunning()
  runtime.get().print('before')
  await until(() => streams.lines().length === 1)
  await kill(first)
  runtime.get().print('between')
  const second = await agent()
  runtime.get().print('after')
  await until(() => streams.lines().length === 3)
  await kill(second)
  runtime.get().end({ exitCode: 7 })
  await agent()
  await isOver()
  expect(streams.lines()).toEqual(['before', 'between', 'after'])
  expect(runtime.started).toHaveLength(1)
  expect(finals()).toMatchObject([{ state: 'Failed', exit_code: 7 }])
})

test('a container that was created but not started is started by the next agent', async () => {
  runtime.hold(task, 1, null)
  runtime.started.length = 0
  await agent()
  await until(() => runtime.started.length === 1)
})

test('an agent without its notes still takes a running task over', async () => {
  const first = await agent()
  await isRunning()
  await kill(first)
  await rm(path.join(dataDir, 'node'), { recursive: true })
  await agent()
  runtime.get().end()
  await isOver()
  expect(cluster.task()?.state).toBe('Succeeded')
  expect(runtime.started).toHaveLength(1)
})

test('damaged notes are set aside', async () => {
  const first = await agent()
  await isRunning()
  await kill(first)
  const [name = ''] = (await readdir(path.join(dataDir, 'node'))).filter((one) => one.endsWith('.json'))
  await writeFile(path.join(dataDir, 'node', name), '{"v":1,"ta')
  await agent()
  runtime.get().end()
  await isOver()
  expect(await readdir(path.join(dataDir, 'node'))).toContain(`${name}.damaged`)
})

test('an attempt is never started again when the cluster knows another token of it', async () => {
  cluster = new DoubleCluster(workloadRow(), taskRow({ token_sha256: 'f'.repeat(64) }))
  await agent()
  await isOver()
  expect(runtime.started).toEqual([])
  expect(cluster.task()?.reason?.code).toBe('state_lost')
})

test('an attempt that became final while it was prepared is not started', async () => {
  cluster.setLeader(false)
  await agent()
  await until(async () => (await taskDirectories()).length > 0)
  // The cluster moves on before this node hears of it: its report comes late and changes nothing.
  const propose = cluster.propose.bind(cluster)
  cluster.propose = async (command) => {
    if (cluster.leader) cluster.change({ task: taskRow({ state: 'Failed' }) })
    return propose(command)
  }
  cluster.setLeader(true)
  await isTidy()
  expect(runtime.started).toEqual([])
})

test('how a task ended while no agent was there is asked of its runtime', async () => {
  const first = await agent()
  await isRunning()
  await kill(first)
  runtime.get().end()
  const failure = because('engine_stopped', 'It was stopped.')
  vi.spyOn(runtime, 'wait').mockImplementation(async ({ exit }) => ({ ...(exit as Exit), failure }))
  await agent()
  await isOver()
  expect(cluster.task()).toMatchObject({ state: 'Failed', reason: failure, exit_code: 0 })
})

test.each([137, 0])(
  'sets unsynced outputs aside and fails the task if its host crashed, with exit code %d',
  async (exitCode) => {
    const first = await agent()
    await isRunning()
    await writeFile(path.join(runtime.started[0]?.outputFolder ?? '', 'checkpoint'), '7')
    await kill(first)
    const note = path.join(
      dataDir,
      'node',
      `${(await readdir(path.join(dataDir, 'node'))).find((name) => name.endsWith('.json'))}`,
    )
    await writeFile(note, JSON.stringify({ ...JSON.parse(await readFile(note, 'utf8')), bootId: 'earlier' }))
    runtime.get().end({ exitCode })
    await agent()
    await isOver()
    expect(cluster.task()).toMatchObject({ reason: { code: 'host_restarted' }, artifacts: { files: 2 } })
    await isTidy()
  },
)

test.each(['Starting', 'Running'] as const)(
  'of a task that was %s when its host was restarted an end is told without notes, and without its engine',
  async (state) => {
    runtime.answers = false
    cluster = new DoubleCluster(workloadRow(), taskRow({ state, token_sha256: 't', boot_id: 'earlier' }))
    await agent()
    await isOver()
    expect(cluster.task()).toMatchObject({ state: 'Failed', reason: { code: 'host_restarted' } })
    expect(runtime.started).toEqual([])
  },
)

test('a running task of which nothing is left has failed', async () => {
  cluster = new DoubleCluster(workloadRow(), taskRow({ state: 'Running' }))
  await agent()
  await isOver()
  expect(cluster.task()).toMatchObject({ state: 'Failed', reason: { code: 'container_lost' } })
})

test('a first attempt starts although the host is still asked what else it has', async () => {
  const asked = Promise.withResolvers<never[]>()
  runtime.list = () => asked.promise
  const ready = agent()
  await isRunning()
  expect(runtime.started).toHaveLength(1)
  asked.resolve([])
  await ready
})

test('what runs here by our own notes is looked for, also when the state of the cluster is older', async () => {
  const first = await agent()
  await isRunning()
  await kill(first)
  cluster.change({ task: taskRow() })
  await agent()
  runtime.get().end()
  await isOver()
  expect(cluster.task()?.state).toBe('Succeeded')
  expect(runtime.started).toHaveLength(1)
})

test('a runtime that does not answer is waited for: its tasks are neither lost nor swept away', async () => {
  cluster = new DoubleCluster(workloadRow(), taskRow({ state: 'Running' }))
  runtime.hold(task, 1)
  runtime.hold('old-task', 1)
  runtime.answers = false
  await agent()
  expect(cluster.applied).toEqual([])
  runtime.answers = true
  await until(() => runtime.removed.includes('old-task/1'))
  runtime.get().end()
  await isOver()
  expect(cluster.task()?.state).toBe('Succeeded')
})

test('what the cluster does not want here is stopped and removed, but only while it can be asked', async () => {
  runtime.hold('old-task', 1)
  runtime.hold('other-task', 7)
  cluster.setLeader(false)
  await agent()
  await until(async () => (await taskDirectories()).length > 0)
  expect(runtime.removed).toEqual([])
  cluster.setLeader(true)
  await until(() => runtime.removed.length === 2)
  expect(runtime.removed.toSorted()).toEqual(['old-task/1', 'other-task/7'])
  expect(runtime.stopped).toHaveLength(2)
  await isRunning()
})

test('an attempt that was placed anew elsewhere is ended here and reports nothing', async () => {
  await agent()
  await isRunning()
  cluster.change({ task: taskRow({ attempt: 2, node: 'node-2', state: 'Starting' }) })
  await until(() => runtime.removed.length === 1)
  await isTidy()
  expect(finals()).toEqual([])
})

test('of a task that is placed here again only the new attempt runs', async () => {
  await agent()
  await isRunning()
  cluster.change({ task: taskRow({ attempt: 2 }) })
  await until(() => runtime.has(task, 2) && !runtime.has(task, 1))
  runtime.get(task, 2).end()
  await isOver()
  expect(finals()).toMatchObject([{ attempt: 2, state: 'Succeeded' }])
})

test('an evicted task gets the grace it is given, and says that it was stopped', async () => {
  await agent()
  await isRunning()
  const reason = because('preempted', 'a higher class needs it')
  const evict = { cause: 'preempted', reason, grace_seconds: 77, then: 'queue', at: '' } as const
  cluster.change({ task: taskRow({ ...cluster.task(), evict }) })
  await isOver()
  expect(runtime.stopped).toEqual([{ task, attempt: 1, grace: 77 }])
  expect(cluster.task()).toMatchObject({ state: 'Stopped', reason: { code: 'evicted' } })
})

test('a task whose peer failed says that it was stopped for that, not on request', async () => {
  await agent()
  await isRunning()
  const peer = taskRow({ id: 'exp-1-worker-1', node: 'node-2', state: 'Failed' })
  cluster.change({ task: peer, workload: workloadRow({ stop_requested: true, tasks: [task, peer.id] }) })
  await isOver()
  expect(cluster.task()).toMatchObject({ state: 'Stopped', reason: { code: 'peer_failed' } })
})

test('an attempt waits until an earlier one of its task has ended on this host', async () => {
  cluster = new DoubleCluster(workloadRow(), taskRow({ attempt: 2 }))
  runtime.hold(task, 1)
  let release = () => {}
  const held = new Promise<void>((resolve) => (release = resolve))
  const [stop, start] = [runtime.stop.bind(runtime), runtime.start.bind(runtime)]
  let overlap = false
  runtime.stop = async (found, grace) => {
    await held
    await stop(found, grace)
  }
  runtime.start = async (launch) => {
    overlap ||= runtime.has(task, 1) && !runtime.get(task, 1).found.exit
    return start(launch)
  }
  await agent()
  release()
  await until(() => runtime.has(task, 2))
  expect(overlap).toBe(false)
  expect(cluster.applied[0]).toMatchObject({ attempt: 2, state: 'Starting', boot_id: expect.any(String) })
})

test('a task begins on a GPU only when one that was given up, but still runs on it, has ended', async () => {
  cluster = new DoubleCluster(workloadRow(), taskRow({ gpus: ['GPU-a', 'GPU-b'] }))
  await agent()
  await isRunning()
  const [stopping, release] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const stop = runtime.stop.bind(runtime)
  vi.spyOn(runtime, 'stop').mockImplementation(async (found, grace) => {
    stopping.resolve()
    await release.promise
    await stop(found, grace)
  })
  const place = (id: string, gpus: string[]) =>
    cluster.change({
      workload: workloadRow({ id, tasks: [`${id}-worker-0`] }),
      task: taskRow({ id: `${id}-worker-0`, workload: id, gpus }),
    })
  // Its host was silent, and is told of both at once.
  cluster.change({ task: taskRow({ state: 'Queued', node: null }) })
  place('same', ['GPU-b'])
  await stopping.promise
  place('other', ['GPU-c'])
  place('none', [])
  for (const id of ['other', 'none'])
    await cluster.untilTask(({ state }) => state === 'Running', `${id}-worker-0`)
  const tooEarly = runtime.has('same-worker-0')
  release.resolve()
  await cluster.untilTask(({ state }) => state === 'Running', 'same-worker-0')
  expect(tooEarly).toBe(false)
})

test('a deleted task is ended', async () => {
  await agent()
  await isRunning()
  cluster.change({ deletedTask: task })
  await until(() => runtime.removed.length === 1)
  await isTidy()
})

test('when no second node can be had the end is reported with the one copy there is', async () => {
  blobs.second = false
  await agent()
  await isRunning()
  runtime.get().end()
  await isOver()
  expect(cluster.task()?.artifacts?.holders).toEqual(['node-1'])
})

test('a log that cannot be written for a moment has no gap and no repeat', async () => {
  streams.fail = 3
  await agent()
  await isRunning()
  runtime.get().print('one')
  await until(() => streams.lines().length === 1)
  streams.fail = 2
  runtime.get().print('two', 'three')
  runtime.get().end()
  await isOver()
  expect(streams.lines()).toEqual(['one', 'two', 'three'])
})

test('outputs that cannot be saved stay on the node until the task is deleted', async () => {
  await agent()
  await isRunning()
  await writeFile(path.join(runtime.started[0]?.outputFolder ?? '', 'model.bin'), 'weights')
  blobs.putError = new Error('no space left on device')
  runtime.get().end()
  await isOver()
  expect(cluster.task()).toMatchObject({ state: 'Failed', exit_code: 0, reason: { code: 'output_not_kept' } })
  const folder =
    /The files are in (\S+) on/.exec(reasonView(cluster.task()?.reason)?.message ?? '')?.[1] ?? ''
  expect(await readFile(path.join(folder, 'output', 'model.bin'), 'utf8')).toBe('weights')
  cluster.change({ deletedTask: task })
  await until(async () => (await readdir(path.dirname(folder))).length === 0)
})

test('letting go of the tasks stops none of them', async () => {
  const reconciler = await agent()
  await isRunning()
  await kill(reconciler)
  expect(runtime.stopped).toEqual([])
  expect(runtime.get().found.exit).toBeNull()
  expect(finals()).toEqual([])
})
