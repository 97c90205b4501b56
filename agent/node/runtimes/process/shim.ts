// Runs one attempt's command, and records its timestamped output and its exit. It outlives the agent that started it.
// Its only argument is the attempt's folder. It must not need anything that changes when the agent is upgraded.
import { type ChildProcess, spawn } from 'node:child_process'
import {
  appendFileSync,
  closeSync,
  existsSync,
  fsyncSync,
  linkSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import os from 'node:os'
import type { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { Recorder } from '../../attempt/log/recorder.ts'
import type { Exit } from '../../attempt/runtime.ts'
import { type Claim, diskFullExit, filesIn, type ProcessLaunch, type Running } from './folder.ts'
import { bootId, identify, signalGroup } from '../../host/proc.ts'

/** How long to wait for output after the command has exited. A leftover child process may hold the pipe open. */
const drainMs = 2000

const directory = process.argv[2] ?? ''
const files = filesIn(directory)

// Stopping the agent, or closing its terminal, is not stopping the workload.
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) process.on(signal, () => undefined)

if (claim()) await run(JSON.parse(readFileSync(files.launch, 'utf8')) as ProcessLaunch)

/** Only the shim that creates the claim file runs the command. A killed agent may have started another shim already. */
function claim(): boolean {
  const shim = identify(process.pid)
  if (!shim) throw new Error('this system has no /proc')
  const mine: Claim = { shim, bootId: bootId() }
  const draft = `${files.claim}.${process.pid}`
  try {
    // Everything that needs disk space comes before the claim, so that the agent can try again.
    writeFileSync(draft, JSON.stringify(mine), { mode: 0o600, flush: true })
    if (!existsSync(files.spool)) mkdirSync(files.spool, 0o700)
    appendFileSync(`${files.running}.draft`, ' '.repeat(256), { mode: 0o600 })
    linkSync(draft, files.claim)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOSPC' || code === 'EDQUOT') process.exitCode = diskFullExit
    else if (code !== 'EEXIST') throw error
    return false
  } finally {
    rmSync(draft, { force: true })
  }
  const handle = openSync(directory, 'r')
  fsyncSync(handle)
  closeSync(handle)
  return true
}

/** Writes into the space that `claim` has reserved. If even that fails, nothing could stop the command later. */
function recordStart(pid: number, startedAt: string): void {
  try {
    write(files.running, { leader: identify(pid) ?? null, startedAt } satisfies Running, 'r+')
  } catch (error) {
    signalGroup(pid, 'SIGKILL')
    throw error
  }
}

/** A task must not inherit the agent's CPU priority or its protection from the OOM killer. */
function resetPriority(): void {
  if (os.getPriority() < 0) os.setPriority(0)
  const oomScoreFile = '/proc/self/oom_score_adj'
  if (Number(readFileSync(oomScoreFile, 'utf8')) < 0) writeFileSync(oomScoreFile, '0')
}

async function run(launch: ProcessLaunch): Promise<void> {
  resetPriority()
  const log = new Recorder(files.spool)
  const startedAt = new Date().toISOString()
  const [program = '', ...words] = launch.command
  const child = spawn(program, words, {
    cwd: launch.cwd,
    env: launch.env,
    // A separate session lets a signal reach the command and its children, and nothing else.
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const drained = Promise.all([keep(child.stdout, 'o', log), keep(child.stderr, 'e', log)])
  const ended = ending(child)
  // A command that failed to spawn must never appear to be running.
  if (child.pid !== undefined) recordStart(child.pid, startedAt)
  const exit = await ended
  // Like a container, whose processes end with the first one.
  if (child.pid !== undefined) signalGroup(child.pid, 'SIGKILL')
  await Promise.race([drained, delay(drainMs)])
  for (const stream of [child.stdout, child.stderr]) stream.removeAllListeners('data')
  await log.end()
  // Retry while the disk is full, unless the attempt's directory has been deleted.
  while (!written(exit) && existsSync(files.launch)) await delay(1000)
  process.exit(0)
}

function ending(child: ChildProcess): Promise<Exit> {
  return new Promise((resolve) => {
    const end = (exitCode: number | null, failure: Exit['failure']) =>
      resolve({ exitCode, oomKilled: false, failure, finishedAt: new Date().toISOString() })
    child.once('error', (error) => end(null, { code: 'start_failed', text: reasonOf(error) }))
    child.once('exit', (code, signal) =>
      end(code ?? (signal ? 128 + os.constants.signals[signal] : null), null),
    )
  })
}

/** The keys are those of contract/messages/. The catalog is not loaded here, to keep the shim small. */
function reasonOf({ code, path = '', message }: NodeJS.ErrnoException): Message {
  if (code !== 'ENOENT') return { key: 'start.command', args: { cause: message } }
  if (/^[A-Za-z_]\w*=/.test(path)) return { key: 'hint.variable_as_command' }
  return { key: 'start.no_program', args: { program: path } }
}

function keep(stream: Readable, source: 'o' | 'e', log: Recorder): Promise<void> {
  stream
    .on('data', (payload: Buffer) => log.write([{ stream: source, payload }]))
    .on('error', () => undefined)
  return new Promise((resolve) => stream.once('close', resolve))
}

function written(exit: Exit): boolean {
  try {
    write(files.exit, exit)
    return true
  } catch {
    return false
  }
}

function write(file: string, value: unknown, flag = 'w'): void {
  writeFileSync(`${file}.draft`, JSON.stringify(value), { flag, mode: 0o600, flush: true })
  renameSync(`${file}.draft`, file)
}
