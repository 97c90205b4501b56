// A cluster on separate hosts: each has its own network namespace, Docker Engine and agent.
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, openSync } from 'node:fs'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import path from 'node:path'
import { loadBaseImage } from '../../../agent/api/images/base-image.ts'
import { findNode } from '../../../cli/node24.js'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { Node } from '../../../contract/index.ts'
import { eventually, password } from '../../cluster/lab.ts'
import { type Engine, startEngine } from '../../docker/engine.ts'
import { type Host, type Lan, startLan } from '../../docker/lan.ts'

const entry = path.join(import.meta.dirname, '../../../cli/index.ts')

interface Machine {
  readonly host: Host
  readonly engine: Engine
  agent?: ChildProcess
}

export class Hosts {
  /** A temporary directory that is deleted with the cluster. */
  readonly directory: string
  /** The environment of a CLI that is logged in as admin. */
  readonly env: Record<string, string>
  readonly #lan: Lan
  readonly #machines = new Map<string, Machine>()

  private constructor(directory: string, lan: Lan) {
    this.directory = directory
    this.#lan = lan
    this.env = { SUBMARINE_CONFIG: path.join(directory, 'config.json'), SUBMARINE_PATIENCE_SECONDS: '120' }
  }

  static async start(size: number): Promise<Hosts> {
    // An engine's sockets need a short path.
    const hosts = new Hosts(await mkdtemp('/tmp/train-'), await startLan(size))
    try {
      for (const [index, host] of hosts.#lan.hosts.entries()) await hosts.#add(`gpu-${index + 1}`, host)
      await eventually('all nodes are ready voters', async () => {
        const { items } = await hosts.json<{ items: Node[] }>('node', 'list')
        return (
          items.filter((node) => node.liveness === 'ready' && node.inventory && node.role === 'voter')
            .length === size
        )
      })
      // Logging in again saves the addresses of all nodes.
      await hosts.cli(['login', '--password-stdin'], password)
    } catch (error) {
      await hosts.stop()
      throw error
    }
    return hosts
  }

  /** Runs a CLI command and returns its stdout. Throws if it fails. */
  async cli(args: readonly string[], input = ''): Promise<string> {
    const { code, stdout, stderr } = await runCli(args, { env: this.env, input })
    if (code !== 0) throw new Error(`submarine ${args.join(' ')} exited with ${code}:\n${stderr}`)
    return stdout
  }

  async json<T>(...args: string[]): Promise<T> {
    return JSON.parse(await this.cli([...args, '-o', 'json'])) as T
  }

  /** Destroys a host without warning: its network, agent, containers and disk are gone for good. */
  async destroy(name: string): Promise<void> {
    const machine = this.#machines.get(name)
    if (!machine) throw new Error(`Host ${name} not found.`)
    this.#machines.delete(name)
    const { host, agent, engine } = machine
    await host.unplug()
    if (agent?.kill('SIGKILL')) await once(agent, 'exit')
    await engine.stop()
    // The agent's helper processes, such as the lease watchdog, are made to outlive it.
    const left = execFileSync('ip', ['netns', 'pids', host.name], { encoding: 'utf8' }).match(/\d+/g)
    if (left) spawnSync('kill', ['-KILL', ...left])
    await rm(path.join(this.directory, name), { recursive: true, force: true, maxRetries: 10 })
  }

  async stop(): Promise<void> {
    for (const name of [...this.#machines.keys()]) await this.destroy(name)
    await this.#lan.stop()
    await rm(this.directory, { recursive: true, force: true, maxRetries: 10 })
  }

  async #add(name: string, host: Host): Promise<void> {
    const isFirst = this.#machines.size === 0
    const root = path.join(this.directory, name)
    await mkdir(root)
    const machine: Machine = { host, engine: await startEngine({ root, host }) }
    this.#machines.set(name, machine)
    const { tag } = await loadBaseImage(machine.engine.docker)
    const address = `${host.address}:7460`
    const data = path.join(root, 'agent')
    const [program = '', ...args] = host.command([
      ...[findNode(), entry, 'agent', 'start', '--name', name, '--data', data],
      ...['--bind', '0.0.0.0:7460', '--advertise', address, '--share-cpu', '2', '--share-memory', '2Gi'],
      ...['--docker-socket', machine.engine.socket, '--default-image', tag],
      ...(isFirst
        ? ['--create']
        : ['--join', (await this.json<{ token: string }>('cluster', 'token')).token]),
    ])
    const log = openSync(path.join(root, 'agent.log'), 'a')
    const env = { ...process.env, SUBMARINE_ADMIN_PASSWORD: password }
    machine.agent = spawn(program, args, { env, stdio: ['ignore', log, log] })
    closeSync(log)
    if (!isFirst) return
    const ca = path.join(data, 'tls/ca.pem')
    const login = ['login', address, '--ca', ca, '--password-stdin']
    await eventually(
      'admin is logged in',
      async () => existsSync(ca) && (await runCli(login, { env: this.env, input: password })).code === 0,
    )
  }
}
