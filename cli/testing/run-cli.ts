import { spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { runCommand } from '../command.ts'
import type { Context } from '../connection/config.ts'
import { DoubleAgent, DoubleCluster } from './double-agent.ts'
import { makeAuthority } from './certificates.ts'

const entry = fileURLToPath(new URL('../index.ts', import.meta.url))

export interface Ended {
  code: number | null
  stdout: string
  stderr: string
}

type Write = (text: string) => void

interface Followed {
  readonly ended: Promise<Ended>
  /** Resolves when the text has appeared on stdout or stderr. */
  saw(text: string): Promise<void>
  /** Returns the output so far: stdout, then stderr. */
  said(): string
}

export interface Running extends Followed {
  interrupt(): void
  /** kill -9 */
  kill(): void
}

interface Options {
  env?: Record<string, string>
  cwd?: string
  /** The whole of stdin. */
  input?: string
  /** Simulates a terminal, on which a user answers each yes/no question with the next of these. */
  answers?: readonly string[]
}

const environment = ({ env }: Options) => ({
  PATH: process.env.PATH,
  NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
  HOME: os.tmpdir(),
  SUBMARINE_PATIENCE_SECONDS: '5',
  ...env,
})

/** Collects the output of a command, which `run` starts. */
function observe(run: (out: Write, err: Write) => Promise<number | null>): Followed {
  const output = { stdout: '', stderr: '' }
  const events = new EventEmitter()
  const writer = (name: keyof typeof output) => (text: string) => {
    output[name] += text
    events.emit('output')
  }
  const ended = run(writer('stdout'), writer('stderr')).then((code) => ({ code, ...output }))
  return {
    ended,
    said: () => output.stdout + output.stderr,
    saw: async (text) => {
      const seen = () => output.stdout.includes(text) || output.stderr.includes(text)
      while (!seen()) {
        const over = await Promise.race([once(events, 'output').then(() => false), ended.then(() => true)])
        if (over && !seen()) throw new Error(`ended without "${text}":\n${output.stdout}\n${output.stderr}`)
      }
    },
  }
}

/** Starts the CLI as a child process, for signals, `exec` and `agent start`. Otherwise use `runCli` or `followCli`. */
export function startCli(args: readonly string[], options: Options = {}): Running {
  const child = spawn(process.execPath, [entry, ...args], {
    env: environment(options),
    ...(options.cwd ? { cwd: options.cwd } : {}),
  })
  child.stdin.on('error', () => undefined).end(options.input ?? '')
  const followed = observe((out, err) => {
    child.stdout.setEncoding('utf8').on('data', out)
    child.stderr.setEncoding('utf8').on('data', err)
    return once(child, 'close').then(([code]) => code as number | null)
  })
  return { ...followed, interrupt: () => void child.kill('SIGINT'), kill: () => void child.kill('SIGKILL') }
}

/** Starts a CLI command in this process, for tests of its output while it runs. */
export function followCli(args: readonly string[], options: Options = {}): Followed {
  const answers = options.answers?.values()
  const stdin = answers
    ? new Readable({ read: () => undefined })
    : Readable.from(options.input ? [Buffer.from(options.input)] : [], { objectMode: false })
  const terminal = {
    env: environment(options),
    cwd: options.cwd ?? process.cwd(),
    stdin: stdin as NodeJS.ReadStream,
    interactive: !!answers,
  }
  return observe((out, write) => {
    const err = (text: string) => {
      write(text)
      if (answers && text.includes('[y/N]')) setImmediate(() => stdin.push(`${answers.next().value}\n`))
    }
    return runCommand({ ...terminal, out, err, paint: (_style, text) => text }, args)
  })
}

/** Runs a CLI command to its end in this process. */
export const runCli = (args: readonly string[], options: Options = {}): Promise<Ended> =>
  followCli(args, options).ended

/** Starts a cluster of agent doubles and writes a CLI configuration file that is logged in to it. */
export async function signedInCluster(agents = 1) {
  const directory = await mkdtemp(path.join(os.tmpdir(), 'submarine-cli-'))
  const cluster = new DoubleCluster(await makeAuthority())
  for (let i = 0; i < agents; i++) await DoubleAgent.start(cluster)
  const config = path.join(directory, 'config.json')
  const context: Context = {
    name: 'lab',
    cluster: { id: 'c1', name: 'lab' },
    addresses: cluster.agents.map((agent) => agent.origin),
    ca: cluster.authority?.ca ?? '',
    user: 'admin',
    token: 'known-token',
  }
  await writeFile(config, JSON.stringify({ version: 1, current: 'lab', contexts: [context] }), {
    mode: 0o600,
  })
  return {
    cluster,
    folder: directory,
    config,
    context,
    env: { SUBMARINE_CONFIG: config },
    remove: async () => {
      for (const agent of cluster.agents) agent.kill()
      await rm(directory, { recursive: true, force: true })
    },
  }
}
