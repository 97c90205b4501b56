import { once } from 'node:events'
import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type Docker from 'dockerode'
import { within } from '../../host/deadline.ts'
import type { ExecRequest, Execution } from '../../attempt/runtime.ts'
import { gone } from '../../host/docker-engine.ts'
import { inWorkdir } from './enter-workdir.ts'
import { FrameParser } from './frames.ts'
import { untilBroken, writeTo } from './hijacked.ts'
import { tarCommand, tarEnvironment } from '../../environment/tools.ts'
import { claim, deferredCommand, exitWith } from './interactive.ts'
import { attachTerminal } from './terminal.ts'
import { bootstrap } from '../../environment/bootstrap.ts'
import { kernelsLabel } from './spec.ts'

/** Prefers Bash, which has line editing and completion. */
const shell = ['/bin/sh', '-c', 'exec "$(command -v bash || echo /bin/sh)"']
const marker = 'SUBMARINE_SHELL'
const killMs = 5_000
/** 128 + SIGKILL */
const killed = 137
/** 128 + SIGHUP */
const hungUp = 129

/**
 * The engine keeps an exec running after its client disconnects, and has no API to kill it. This script finds the
 * exec's processes by an environment variable, which the same user can read.
 */
const killer = `
all() { for p in /proc/[0-9]*; do grep -qs "${marker}=$1" "$p/environ" && echo "\${p#/proc/}"; done; }
for p in $(all "$1"); do kill -HUP "$p"; done 2>/dev/null
for i in 1 2 3 4 5 6 7 8 9 10; do [ -z "$(all "$1")" ] && exit; sleep 0.2; done
for p in $(all "$1"); do kill -KILL "$p"; done 2>/dev/null`

/** Runs a command in a container, with the same user, limits and environment as its main command. */
export async function execIn(container: Docker.Container, request: ExecRequest): Promise<Execution> {
  const { id, program, window, term } = request
  if (program === 'main') {
    const { hasTerminal, isFirst } = claim(await container.inspect(), request)
    if (hasTerminal && window) return attachTerminal(container, request, window, isFirst)
  }
  const Tty = window !== null
  const exec = await container.exec({
    Cmd: await commandOf(container, request),
    AttachStdin: true,
    AttachStdout: true,
    AttachStderr: true,
    Tty,
    Env: [`${marker}=${id}`, ...(Tty ? [`TERM=${term}`] : []), ...(program === 'tar' ? tarEnvironment : [])],
    ...(window ? { ConsoleSize: [window.rows, window.columns] } : {}),
  })
  const stream = await exec.start({ hijack: true, stdin: true, Tty })
  let size = window
  let hasInput = false
  const resize: Execution['resize'] = async ({ columns, rows }) => {
    size = { columns, rows }
    // Resizing fails if the command has just exited.
    if (Tty) await exec.resize({ h: rows, w: columns }).catch(() => undefined)
  }
  // Engines before 23 take no size at the start.
  if (window) await resize(window)
  return {
    output: Tty ? plainOutput(stream) : framedOutput(stream),
    write: async (bytes) => {
      // The first resize races with the start of the command: readline reads the size and writes it back.
      if (size && !hasInput) await resize(size)
      hasInput = true
      await writeTo(stream, bytes)
    },
    endInput: () => void stream.end(),
    resize,
    exit: async () => {
      const exit = await exitOf(container, exec)
      if (program === 'main' && !exit.attemptEnded) await exitWith(container, exit.exitCode ?? hungUp)
      return exit
    },
    kill: async () => {
      try {
        // The engine may never respond if the container exits meanwhile.
        if ((await exec.inspect()).Running)
          await within(killMs, runScript(container, killer, id), 'the Docker Engine')
      } catch {
        // The processes have ended with the container.
      } finally {
        stream.destroy()
      }
    },
  }
}

async function commandOf(container: Docker.Container, { program, command }: ExecRequest) {
  if (program === 'main') return deferredCommand(container)
  if (program === 'tar') return inWorkdir(container, [...(await tarCommand(container)), ...command])
  return inWorkdir(container, [...(await bootstrapOf(container)), ...(command.length ? command : shell)])
}

async function* plainOutput(stream: Duplex) {
  for await (const bytes of untilBroken(stream)) yield { stream: 'stdout' as const, bytes }
}

async function* framedOutput(stream: Duplex) {
  const parser = new FrameParser()
  for await (const chunk of untilBroken(stream))
    for (const { stream: from, payload } of parser.push(chunk))
      yield { stream: from === 'e' ? ('stderr' as const) : ('stdout' as const), bytes: payload }
}

async function exitOf(container: Docker.Container, exec: Docker.Exec): ReturnType<Execution['exit']> {
  // The engine closes the stream a moment before it knows the exit code.
  for (let tries = 0; tries < 50; tries++) {
    const found = await exec.inspect().catch(gone)
    const info = await container.inspect().catch(gone)
    const attemptEnded = !info?.State.Running
    // An exec that is killed with its container exits shortly before the container is reported as stopped.
    const mayEnd = found?.ExitCode === killed && tries < 20
    if (attemptEnded || (!found?.Running && !mayEnd))
      return { exitCode: found?.ExitCode ?? null, attemptEnded }
    await delay(100)
  }
  return { exitCode: null, attemptEnded: false }
}

async function runScript(container: Docker.Container, script: string, ...words: string[]): Promise<void> {
  const exec = await container.exec({ Cmd: ['/bin/sh', '-c', script, 'sh', ...words], AttachStdout: true })
  const stream = await exec.start({})
  stream.resume()
  await once(stream, 'close')
}

/** Returns the words that give a further command in a container the kernels of its task. */
export async function bootstrapOf(container: Docker.Container): Promise<string[]> {
  return bootstrap((await container.inspect()).Config.Labels[kernelsLabel]?.split(','))
}
