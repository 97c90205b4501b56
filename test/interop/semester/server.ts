// A host with its own network, processes, boot ID and disks, whose power can fail.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import path from 'node:path'
import { findNode } from '../../../cli/pinned-node.js'
import { type Engine, startEngine } from '../../docker/engine.ts'
import type { Host } from '../../docker/lan.ts'
import { cliEntry } from '../../setup/cli-entry.ts'
import { exec } from '../serving/cluster.ts'

export const tieBreaker = 'tie-breaker'

export class Server {
  readonly name: string
  readonly address: string
  /** The data directory, on the system disk. Like `raid`, it is visible only to the server's own processes. */
  readonly data: string
  /** The mount point of the data disk. */
  readonly raid: string
  engine: Engine | undefined
  readonly #root: string
  readonly #host: Host
  readonly #env: NodeJS.ProcessEnv
  #power: ChildProcess | undefined
  #pid = ''

  /** The server is named after its directory `root`. `env` is the environment of its agent. */
  constructor(root: string, host: Host, env: NodeJS.ProcessEnv) {
    this.name = path.basename(root)
    this.address = `${host.address}:7460`
    this.data = path.join(root, 'system/submarine')
    this.raid = path.join(root, 'raid')
    this.#root = root
    this.#host = host
    this.#env = env
  }

  /** The options that `agent start` and `cluster restore` have in common. */
  get nodeOptions(): string[] {
    const role = this.name === tieBreaker ? ['--tie-breaker'] : ['--store-dir', `${this.raid}/submarine`]
    return ['--name', this.name, '--data', this.data, '--advertise', this.address, ...role]
  }

  /** Boots the server with empty disks. They are sparse files. */
  async install(): Promise<void> {
    for (const [name, size] of Object.entries({ system: '4G', raid: '20G' })) {
      await mkdir(path.join(this.#root, name), { recursive: true })
      await exec('mkfs.ext4', ['-q', '-m', '0', path.join(this.#root, `${name}.img`), size])
    }
    await this.boot()
  }

  /** Starts everything but the agent. */
  async boot(): Promise<void> {
    const script = path.join(import.meta.dirname, 'boot.sh')
    const [program = '', ...args] = this.#host.command(['unshare', '--mount', 'bash', script, this.#root])
    const power = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] })
    await once(power.stdout, 'readable')
    this.#pid = String(power.stdout.read() ?? '').trim()
    if (!this.#pid) throw new Error(`${this.name} failed to boot.`)
    this.#power = power
    await this.#host.plug()
    if (this.name === tieBreaker) return
    // A real host has these in /run.
    for (const name of ['exec', 'docker.pid', 'docker.sock'])
      await rm(path.join(this.#root, name), { recursive: true, force: true })
    const wrap = (line: string[]) => ['nsenter', ...this.#inside(line)]
    this.engine = await startEngine({ root: this.#root, host: this.#host, wrap })
  }

  startAgent(...options: string[]): void {
    const line = [findNode(), cliEntry, 'agent', 'start', '--bind', '0.0.0.0:7460', ...this.nodeOptions]
    if (this.engine)
      line.push('--share-cpu', '2', '--share-memory', '8Gi', '--docker-socket', this.engine.socket)
    const log = openSync(path.join(this.#root, 'agent.log'), 'a')
    spawn('nsenter', this.#inside([...line, ...options]), { env: this.#env, stdio: ['ignore', log, log] })
    closeSync(log)
  }

  /** Runs a command as root on the server, and returns its stdout. Throws if it fails. */
  async run(...line: string[]): Promise<string> {
    return (await exec('nsenter', this.#inside(line))).stdout
  }

  /** Returns the free space of the data disk. */
  async freeBytes(): Promise<number> {
    return Number(/\d+/.exec(await this.run('df', '--block-size=1', '--output=avail', this.raid))?.[0])
  }

  /** Kills all processes, and discards the unflushed writes to both disks. Docker's own files lose nothing. */
  async cutPower(): Promise<void> {
    const power = this.#power
    if (!power) return
    this.#power = undefined
    await this.#host.unplug()
    power.stdin?.end()
    if (power.exitCode === null && power.signalCode === null) await once(power, 'exit')
    if (power.exitCode) throw new Error(`Failed to shut down the disks of ${this.name}.`)
  }

  /** Cuts the power, and deletes the disks and Docker's images. */
  async destroy(): Promise<void> {
    await this.cutPower()
    await this.engine?.stop()
    this.engine = undefined
    await rm(this.#root, { recursive: true, force: true })
  }

  #inside(line: string[]): string[] {
    return ['--target', this.#pid, '--mount', '--net', '--pid', ...line]
  }
}
