// A cluster of one agent on one GPU, which the checks use through the CLI.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { openSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Experiment, Node } from '../../contract/index.ts'

export interface Output {
  readonly code: number
  readonly stdout: string
  /** Both streams. */
  readonly text: string
}

const launcher = path.join(import.meta.dirname, 'agent/bin/submarine')
export const jobDirectory = path.join(import.meta.dirname, 'job')
export const cpus = String(availableParallelism())
const password = crypto.randomUUID()

/** Polls until `read` returns a value. A read that throws counts as not yet. */
export async function eventually<T>(
  what: string,
  read: () => Promise<T>,
  seconds = 60,
): Promise<NonNullable<T>> {
  for (const deadline = Date.now() + seconds * 1000; Date.now() < deadline; await delay(200)) {
    const value = await read().catch(() => undefined)
    if (value) return value
  }
  throw new Error(`Waited ${seconds} s for ${what}.`)
}

export class Server {
  readonly directory: string
  readonly python: string
  /** Empty if the server has none. */
  readonly gpu: string
  image = ''
  /** The commands of the current check, with their output. */
  transcript: string[] = []
  #agent: ChildProcess | undefined
  readonly #env: NodeJS.ProcessEnv

  constructor(directory: string, python: string, gpu: string) {
    this.directory = directory
    this.python = python
    this.gpu = gpu
    this.#env = {
      ...process.env,
      NO_COLOR: '1',
      SUBMARINE_CONFIG: path.join(directory, 'cli.json'),
      SUBMARINE_ADMIN_PASSWORD: password,
    }
  }

  async start(): Promise<void> {
    const log = openSync(path.join(this.directory, 'agent.log'), 'a')
    const line = [
      ...['agent', 'start', '--data', path.join(this.directory, 'data'), '--name', 'gpu-1'],
      ...['--advertise', '10.99.0.1:7460', '--http-loopback', '7470', '--create'],
      ...(this.gpu ? ['--visible-gpus', this.gpu, '--share-gpu', 'all'] : ['--share-cpu', cpus]),
    ]
    const env = { ...this.#env, NODE_OPTIONS: `--import=${import.meta.resolve('./clock.ts')}` }
    this.#agent = spawn(launcher, line, { env, stdio: ['ignore', log, log] })
    const login = ['login', 'http://127.0.0.1:7470', '--password-stdin']
    await eventually('the agent', async () => (await this.exec(launcher, login, password)).code === 0)
    await eventually('the node', async () => (await this.node()).allocatable?.[this.gpu ? 'gpu' : 'cpu'])
  }

  async stop(): Promise<void> {
    const agent = this.#agent
    if (agent?.kill()) await once(agent, 'exit')
  }

  /** Does some work while the agent is frozen, and so does not poll the GPU. */
  async withoutAgent<T>(work: () => Promise<T>): Promise<T> {
    this.#agent?.kill('SIGSTOP')
    return work().finally(() => this.#agent?.kill('SIGCONT'))
  }

  /** Waits for something while the agent's clock is eleven minutes ahead. */
  async later(what: string, read: () => Promise<unknown>): Promise<void> {
    this.#agent?.kill('SIGUSR2')
    await eventually(what, read, 30).finally(() => this.#agent?.kill('SIGUSR2'))
  }

  /** Runs a program in the directory of the jobs' code, with only the suite's GPU. */
  exec(program: string, args: string[], input = ''): Promise<Output> {
    const env = { ...this.#env, CUDA_VISIBLE_DEVICES: this.gpu, PYTHONDONTWRITEBYTECODE: '1' }
    const options = { cwd: jobDirectory, env, timeout: 150_000, maxBuffer: 2 ** 26 }
    return new Promise((resolve) => {
      const child = execFile(program, args, options, (_error, stdout, stderr) => {
        const text = stdout + stderr
        const entry = `$ ${path.basename(program)} ${args.join(' ')}\n${text.slice(-4000)}`
        if (!args.includes('json') && entry !== this.transcript.at(-1)) this.transcript.push(entry)
        resolve({ code: child.exitCode ?? -1, stdout, text })
      })
      child.stdin?.on('error', () => undefined).end(input)
    })
  }

  cli(...args: string[]): Promise<Output> {
    return this.exec(launcher, args)
  }

  /** Like `cli`, but throws if the command fails. */
  async ok(...args: string[]): Promise<string> {
    const { code, stdout, text } = await this.cli(...args)
    if (code !== 0) throw new Error(`submarine ${args[0]} exited with ${code}: ${text.slice(-600)}`)
    return stdout
  }

  async json<T>(...args: string[]): Promise<T> {
    return JSON.parse(await this.ok(...args, '-o', 'json')) as T
  }

  node(): Promise<Node> {
    return this.json('node', 'get', 'gpu-1')
  }

  job(id: string): Promise<Experiment> {
    return this.json('experiment', 'get', id)
  }

  /** Submits a shell command with these options of `submarine run`, and returns the job's ID. */
  async submit(options: string, command: string): Promise<string> {
    const words = options.split(' ').filter(Boolean)
    return (
      await this.ok('run', '--detach', '--image', this.image, ...words, '--', 'sh', '-c', command)
    ).trim()
  }

  /** Waits for a job's end. `text` has its log and its description. */
  async ended(id: string): Promise<{ id: string; state: string; text: string }> {
    await this.cli('wait', id, '--timeout', '140s')
    const text = (await this.ok('logs', id)) + (await this.ok('experiment', 'get', id))
    return { id, state: (await this.job(id)).state, text }
  }

  async run(options: string, command: string): ReturnType<Server['ended']> {
    return this.ended(await this.submit(options, command))
  }

  async holding(id: string): Promise<void> {
    await eventually(`${id} to use its GPU`, async () => (await this.ok('logs', id)).includes('holding'))
  }

  /** Returns fields of `nvidia-smi --query-gpu`, without units. */
  async query(...fields: string[]): Promise<string[]> {
    const args = ['--id', this.gpu, `--query-gpu=${fields.join()}`, '--format=csv,noheader,nounits']
    return (await this.exec('nvidia-smi', args)).stdout.trim().split(', ')
  }
}
