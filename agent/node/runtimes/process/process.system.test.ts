import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, open, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { Worker } from 'node:worker_threads'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import type { LogRecord } from '../../../store/store.ts'
import { needs } from '../../../../test/setup/needs.ts'
import { shippedFiles } from '../../../daemon/shipped-files.ts'
import { resources } from '../../testing/rows.ts'
import { logRecords } from '../../testing/log.ts'
import type { Found, Launch } from '../../attempt/runtime.ts'
import { filesIn } from './folder.ts'
import { bootId, identify, isAlive, parseStat } from '../../host/proc.ts'
import { saver } from '../../testing/saver.ts'
import { ProcessRuntime } from './runtime.ts'
import { smallDisk } from '../../../store/testing/small-disk.ts'

describe('process identity', () => {
  test('detects PID reuse by the process start time', () => {
    const id = identify(process.pid)
    expect(id && isAlive(id)).toBe(true)
    expect(isAlive({ pid: process.pid, start: '1' })).toBe(false)
    expect(identify(2 ** 22 + 1)).toBeUndefined()
  })
  test('parses /proc/PID/stat when the process name contains parentheses', () => {
    const rest = `S 1 ${'0 '.repeat(17)}4711 99`
    expect(parseStat(`42 (a) b (c)) ${rest}`)).toEqual({ pid: 42, start: '4711' })
    expect(parseStat(`42 (x) Z 1 ${'0 '.repeat(17)}4711 99`)).toBeUndefined()
  })
})

let root: string
let directory: string
const ours: Found[] = []
beforeEach(async () => {
  root = await mkdtemp(path.join(os.tmpdir(), 'process-'))
  directory = path.join(root, 'processes')
  for (const name of ['code', 'output']) await mkdir(path.join(root, name))
})
afterEach(async () => {
  const runtime = new ProcessRuntime({ folder: directory })
  for (const found of ours.splice(0)) await runtime.stop(found, 0).then(() => runtime.remove(found))
  await rm(root, { recursive: true })
})

function launch(script: string, change: Partial<Launch> = {}): Launch {
  return {
    task: 'exp-1-worker-0',
    attempt: 1,
    workload: 'exp-1',
    image: null,
    command: ['sh', '-c', script],
    env: {},
    resources,
    gpus: [],
    person: { name: 'ana', uid: 20_007 },
    asks: {},
    codeFolder: path.join(root, 'code'),
    outputFolder: path.join(root, 'output'),
    ownFolder: path.join(root, 'own'),
    caFile: null,
    ...change,
  }
}

async function start(script: string, change: Partial<Launch> = {}) {
  const runtime = new ProcessRuntime({ folder: directory })
  const found = await runtime.start(launch(script, change))
  ours.push(found)
  return { runtime, found }
}

const never = new AbortController().signal
async function logOf(runtime: ProcessRuntime, found: Found): Promise<LogRecord[]> {
  return Array.fromAsync(logRecords(runtime, found))
}

/** Follows the log until `line` appears, and returns the records read. */
async function untilLine(runtime: ProcessRuntime, found: Found, line: string): Promise<LogRecord[]> {
  const seen: LogRecord[] = []
  for await (const record of logRecords(runtime, found)) {
    seen.push(record)
    if (record.l === line) return seen
  }
  throw new Error(`it ended without the line ${line}: ${JSON.stringify(seen)}`)
}

test('runs a command in its code directory and captures its exit code, outputs and log', async () => {
  await writeFile(path.join(root, 'code', 'words.txt'), 'from the code folder\n')
  const { runtime, found } = await start(
    'cat words.txt; echo "$GREETING" >&2; echo kept > "$SUBMARINE_OUTPUT/file"; exit 3',
    { env: { GREETING: 'hello' } },
  )
  expect(await runtime.wait(found, never)).toMatchObject({ exitCode: 3, oomKilled: false, failure: null })
  const records = await logOf(runtime, found)
  expect(records.map(({ s, l }) => `${s} ${l}`).toSorted()).toEqual(['e hello', 'o from the code folder'])
  expect(await readFile(path.join(root, 'output', 'file'), 'utf8')).toBe('kept\n')
  await runtime.remove(found)
  expect(await readdir(directory)).toEqual([])
  expect(await runtime.list()).toEqual([])
})

test("passes only PATH from the agent's environment to a task", async () => {
  process.env['AGENT_SECRET'] = 'x'
  const { runtime, found } = await start('env', {
    env: { A: '1', CUDA_VISIBLE_DEVICES: '0,1', hip_visible_devices: '3' },
    caFile: '/dev/null',
    gpus: ['GPU-a'],
  })
  const lines = (await logOf(runtime, found)).map(({ l }) => l)
  const names = lines
    .map((line) => line.split('=')[0])
    .filter((name) => !['PWD', 'SHLVL', '_', 'OLDPWD'].includes(name ?? ''))
  delete process.env['AGENT_SECRET']
  const isThreadCount = (name = '') => /THREADS|CPU_COUNT|^GOMAXPROCS$/.test(name)
  expect(names.filter((name) => !isThreadCount(name)).toSorted()).toEqual([
    'A',
    'CUDA_VISIBLE_DEVICES',
    'HIP_VISIBLE_DEVICES',
    'HOME',
    'LANG',
    'LOGNAME',
    'NVIDIA_VISIBLE_DEVICES',
    'PATH',
    'PYTHONPATH',
    'PYTHONUNBUFFERED',
    'ROCR_VISIBLE_DEVICES',
    'SUBMARINE_CA',
    'SUBMARINE_OUTPUT',
    'SUBMARINE_SUPERVISOR',
    'USER',
  ])
  expect(lines).toContain('CUDA_VISIBLE_DEVICES=GPU-a')
})

test('fails with "Command not found" for a missing program', async () => {
  const runtime = new ProcessRuntime({ folder: directory })
  const starting = runtime.start(launch('', { command: ['no-such-program', '--flag'] }))
  await expect(starting).rejects.toMatchObject({ code: 'start_failed' })
  await expect(starting).rejects.toThrow('Command not found: "no-such-program"')
  expect(await runtime.list()).toEqual([])
})

test('does not start a second process for the same task attempt', async () => {
  const script = 'echo started >> count; echo up; sleep 60'
  const { runtime, found } = await start(script)
  await untilLine(runtime, found, 'up')
  const again = await Promise.all(
    [1, 2, 3].map(() => new ProcessRuntime({ folder: directory }).start(launch(script))),
  )
  for (const one of again) expect(one).toEqual(found)
  expect(await readFile(path.join(root, 'code', 'count'), 'utf8')).toBe('started\n')
})

test("runs a task's command only once when several supervisor processes start together", async () => {
  const handle = path.join(directory, 'exp-1-worker-0.1')
  await mkdir(handle, { recursive: true })
  const script = 'echo started >> count; until [ -e go ]; do sleep 0.05; done'
  const { task, attempt, command, codeFolder: cwd } = launch(script)
  const env = { PATH: process.env['PATH'] ?? '' }
  await writeFile(filesIn(handle).launch, JSON.stringify({ task, attempt, command, cwd, env }))
  const shims = Array.from({ length: 4 }, () =>
    spawn(process.execPath, [path.join(import.meta.dirname, 'shim.ts'), handle], { stdio: 'inherit' }),
  )
  const codes = shims.map(async (shim) => (await once(shim, 'exit'))[0] as number)
  const { runtime, found } = await start(script)
  await writeFile(path.join(root, 'code', 'go'), '')
  expect((await runtime.wait(found, never)).exitCode).toBe(0)
  expect(await Promise.all(codes)).toEqual([0, 0, 0, 0])
  expect(await readFile(path.join(root, 'code', 'count'), 'utf8')).toBe('started\n')
})

test.for([0, 1, 2])(
  'runs a task once if its disk has %i free blocks at the first try',
  needs.namespaces,
  async (blocks) => {
    const { folder, remove } = await smallDisk(256)
    onTestFinished(remove)
    const fill = `cat /dev/zero >../filler 2>&-; truncate -s -${blocks * 4096} ../filler; exec "$0" "$@"`
    const filling = new ProcessRuntime({
      folder,
      shim: ['sh', '-c', fill, process.execPath, shippedFiles.shim],
    })
    const task = launch('echo started >> count')
    const first = await filling.start(task).then(() => 'started', String)
    await rm(path.join(folder, 'filler'))
    const runtime = new ProcessRuntime({ folder })
    expect(await runtime.wait(await runtime.start(task), never)).toMatchObject({ exitCode: 0, failure: null })
    expect(await readFile(path.join(root, 'code', 'count'), 'utf8')).toBe('started\n')
    expect(first).toMatch(blocks < 2 ? /no space left on device/ : /^started$/)
  },
)

test('leaves no command for a supervisor process that starts while its attempt is removed', async () => {
  const { runtime, found } = await start('true')
  await runtime.wait(found, never)
  // The thread claims the attempt at the first moment at which a late shim could.
  const late = new Worker(
    `const { existsSync, writeFileSync } = require('node:fs')
     const { parentPort, workerData: files } = require('node:worker_threads')
     parentPort.postMessage('ready')
     while (existsSync(files.claim));
     const hasCommand = existsSync(files.launch)
     try { writeFileSync(files.claim, '') } catch {}
     parentPort.postMessage(hasCommand)`,
    { eval: true, workerData: filesIn(found.handle) },
  )
  await once(late, 'message')
  const [[hasCommand]] = await Promise.all([
    once(late, 'message') as Promise<boolean[]>,
    runtime.remove(found),
  ])
  expect(hasCommand).toBe(false)
  expect(await readdir(directory)).toEqual([])
})

test('keeps a task running when its agent is killed, and reattaches after the restart', async () => {
  const agent = path.join(root, 'agent.ts')
  const module = JSON.stringify(path.join(import.meta.dirname, 'runtime.ts'))
  const script = 'echo one; until [ -e go ]; do sleep 0.05; done; echo two; exit 9'
  await writeFile(
    agent,
    `import { ProcessRuntime } from ${module}
     const runtime = new ProcessRuntime({ folder: ${JSON.stringify(directory)} })
     await runtime.start(${JSON.stringify(launch(script))})
     console.log('started')
     setInterval(() => undefined, 1000)`,
  )
  const child = spawn(process.execPath, [agent], { stdio: ['ignore', 'pipe', 'inherit'] })
  await once(child.stdout, 'data')
  child.kill('SIGKILL')
  await once(child, 'exit')

  const runtime = new ProcessRuntime({ folder: directory })
  const [found] = await runtime.list()
  if (!found) throw new Error('nothing is left of it')
  ours.push(found)
  expect(found).toMatchObject({ task: 'exp-1-worker-0', attempt: 1, exit: null })
  const before = await untilLine(runtime, found, 'one')
  await writeFile(path.join(root, 'code', 'go'), '')
  expect((await runtime.wait(found, never)).exitCode).toBe(9)

  const after = await Array.fromAsync(logRecords(runtime, found, before.length))
  expect([...before, ...after].map(({ l }) => l)).toEqual(['one', 'two'])
  expect((await new ProcessRuntime({ folder: directory }).list())[0]?.exit?.exitCode).toBe(9)
})

test("does not pass the agent's nice value and OOM score to a task", needs.root, async () => {
  const favoured = 'echo -100 > /proc/self/oom_score_adj; exec nice -n -5 "$0" "$@"'
  const runtime = new ProcessRuntime({
    folder: directory,
    shim: ['sh', '-c', favoured, process.execPath, shippedFiles.shim],
  })
  const found = await runtime.start(launch('nice; cat /proc/self/oom_score_adj'))
  ours.push(found)
  await runtime.wait(found, never)
  expect((await logOf(runtime, found)).map(({ l }) => l)).toEqual(['0', '0'])
})

test('sends SIGTERM first so that a task can exit cleanly', async () => {
  const { runtime, found } = await start('trap "echo bye; exit 0" TERM; echo up; while :; do :; done')
  await untilLine(runtime, found, 'up')
  await runtime.stop(found, 60)
  expect((await runtime.wait(found, never)).exitCode).toBe(0)
  expect((await logOf(runtime, found)).map(({ l }) => l)).toEqual(['up', 'bye'])
})

test.each(saver.scripts)('stops the script %j gracefully and runs no further commands', async (script) => {
  const { runtime, found } = await start(script, { env: saver.env })
  await untilLine(runtime, found, 'up')
  await runtime.stop(found, 60)
  await runtime.wait(found, never)
  expect((await logOf(runtime, found)).map(({ l }) => l)).toEqual(['up', 'saved'])
})

test('kills a task and its children after the grace period if they ignore SIGTERM', async () => {
  const { runtime, found } = await start(
    'trap "" TERM; (trap "" TERM; echo inner $$; while :; do sleep 0.05; done) & echo up; while :; do sleep 0.05; done',
  )
  await untilLine(runtime, found, 'up')
  const began = Date.now()
  await runtime.stop(found, 1)
  expect(Date.now() - began).toBeGreaterThanOrEqual(1000)
  expect((await runtime.wait(found, never)).exitCode).toBe(137)
  const leader = JSON.parse(await readFile(filesIn(found.handle).running, 'utf8')) as {
    leader: { pid: number }
  }
  expect(await membersOf(leader.leader.pid)).toEqual([])
})

async function membersOf(group: number): Promise<string[]> {
  const { stdout } = await promisify(execFile)('ps', ['-e', '-o', 'pgid=,stat=,args='])
  return stdout.split('\n').filter((line) => Number.parseInt(line, 10) === group && !/^\s*\d+\s+Z/.test(line))
}

test('kills background processes and closes the log when the command exits', async () => {
  const { runtime, found } = await start('sleep 3600 & echo $!; exit 0')
  expect((await runtime.wait(found, never)).exitCode).toBe(0)
  const [record] = await logOf(runtime, found)
  const left = identify(Number(record?.l))
  expect(left).toBeUndefined()
})

test('fails a task with container_lost when its supervisor process is killed', async () => {
  const { runtime, found } = await start('echo up; sleep 3600')
  await untilLine(runtime, found, 'up')
  const claim = JSON.parse(await readFile(filesIn(found.handle).claim, 'utf8')) as { shim: { pid: number } }
  const running = JSON.parse(await readFile(filesIn(found.handle).running, 'utf8')) as {
    leader: { pid: number; start: string }
  }
  process.kill(claim.shim.pid, 'SIGKILL')
  expect((await runtime.wait(found, never)).failure?.code).toBe('container_lost')
  while (isAlive(running.leader)) await new Promise((resolve) => setTimeout(resolve, 5))
})

test('fails a task with host_restarted if its process was started before a reboot', async () => {
  const { runtime, found } = await start('true')
  await runtime.wait(found, never)
  const files = filesIn(found.handle)
  await rm(files.exit)
  const claim = JSON.parse(await readFile(files.claim, 'utf8')) as { bootId: string }
  expect(claim.bootId).toBe(bootId())
  await writeFile(files.claim, JSON.stringify({ ...claim, bootId: 'another' }))
  expect((await runtime.list())[0]?.exit?.failure?.code).toBe('host_restarted')
})

test('logs 40,000 lines from stdout and stderr intact, with increasing timestamps', async () => {
  const { runtime, found } = await start('seq 20000; seq 20000 >&2; printf "no end"')
  const records = await logOf(runtime, found)
  expect(records.filter(({ s }) => s === 'o').map(({ l }) => l)).toEqual([
    ...Array.from({ length: 20_000 }, (_, i) => String(i + 1)),
    'no end',
  ])
  expect(records.filter(({ s }) => s === 'e')).toHaveLength(20_000)
  expect(records.map(({ t }) => t)).toEqual([...new Set(records.map(({ t }) => t))].toSorted())
})

test("an abort signal cancels waiting for a task's process and reading its log", async () => {
  const { runtime, found } = await start('sleep 3600')
  const over = new AbortController()
  const waiting = runtime.wait(found, over.signal)
  const reading = Array.fromAsync(logRecords(runtime, found, 0, over.signal))
  const both = Promise.allSettled([waiting, reading])
  over.abort()
  expect(await both).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }])
})

test('the task list has the start time of a task that starts and exits during the listing', async () => {
  const handle = path.join(directory, 'short')
  const files = filesIn(handle)
  const startedAt = new Date().toISOString()
  await mkdir(handle, { recursive: true })
  await writeFile(files.launch, JSON.stringify({ task: 'short', attempt: 1 }))
  // The FIFO blocks the runtime while it reads the exit file.
  await promisify(execFile)('mkfifo', [files.exit])
  const listing = new ProcessRuntime({ folder: directory }).list()
  const exit = await open(files.exit, 'w')
  await writeFile(files.running, JSON.stringify({ leader: null, startedAt }))
  await exit.writeFile(JSON.stringify({ exitCode: 0 }))
  await exit.close()
  expect(await listing).toMatchObject([{ startedAt, exit: { exitCode: 0 } }])
})
