// Hosts with short leases, and the faults that the cases inject.
import { chmod, cp, mkdir, readFile, writeFile } from 'node:fs/promises'
import { realpathSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { Agent } from 'undici'
import { labels } from '../../../agent/node/runtimes/docker/spec.ts'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { Cluster } from '../../../contract/index.ts'
import { eventually, password } from '../../cluster/lab.ts'
import { allOf, commands, needs, outside } from '../../setup/needs.ts'
import { presetPack } from '../environments/packs.ts'
import { exec } from '../serving/cluster.ts'
import { buildPythonImage } from '../serving/programs.ts'
import { mlflowBin } from '../tracking/programs.ts'
import { Hosts } from '../training/hosts.ts'

/** Every lease lasts this long, also the default ones. */
const leaseSeconds = 15
export const slow = { timeout: 120_000, interval: 500 }

const bin = needs.engine.skip ? '' : (mlflowBin() ?? '')
export const requirements = {
  ...allOf(needs.engine, commands('micromamba'), outside(!!bin, 'PyPI')),
  // Installing the packages on three hosts alone takes seven minutes with two CPUs.
  timeout: 1_200_000,
}

export class Site {
  readonly hosts: Hosts
  /** A directory that all hosts share, as they would a file server. */
  readonly shared: string
  /** The options that give a task the shared directory, and Python with MLflow. */
  readonly mounts: string[]
  readonly #ca: string
  dispatcher = new Agent()

  private constructor(hosts: Hosts) {
    this.hosts = hosts
    this.shared = path.join(hosts.directory, 'shared')
    this.#ca = path.join(hosts.directory, 'gpu-1/agent/tls/ca.pem')
    const prefix = path.dirname(bin)
    this.mounts = [`${this.shared}:${this.shared}:rw`, `${realpathSync(prefix)}:${prefix}`].flatMap(
      (mount) => ['--mount', mount],
    )
  }

  static async start(size: number, tieBreaker?: string): Promise<Site> {
    const agentEnv = async () => ({ SUBMARINE_TEST_LEASE_SECONDS: String(leaseSeconds) })
    const site = new Site(await Hosts.start(size, { share: ['4', '8Gi'], agentEnv, tieBreaker }))
    await site.#prepare().catch(async (error: unknown) => {
      await site.stop()
      throw error
    })
    return site
  }

  async #prepare(): Promise<void> {
    await cp(path.join(import.meta.dirname, 'project'), path.join(this.hosts.directory, 'project'), {
      recursive: true,
    })
    await mkdir(this.shared)
    await chmod(this.shared, 0o777)
    this.dispatcher = new Agent({ connect: { ca: await readFile(this.#ca) } })
    const users = this.hosts.names.map(userOf)
    for (const user of users) await this.hosts.cli(['user', 'create', user, '--password-stdin'], password)
    const rules = [{ path: this.shared, read_only: false }, { path: realpathSync(path.dirname(bin)) }]
    const mounts = rules.map((rule) => ({ ...rule, for: ['admin', ...users].map((user) => `user:${user}`) }))
    await this.hosts.cli(['admin', 'policy', 'set', '-'], JSON.stringify({ mounts }))
  }

  /** Installs JupyterLab, and an image with Python. */
  async installPrograms(): Promise<void> {
    for (const node of this.hosts.names) await buildPythonImage(this.hosts.machine(node).engine.docker, bin)
    await this.hosts.cli(['environment', 'import', await presetPack('jupyterlab')])
    await this.hosts.cli(['environment', 'settings', '--jupyterlab', 'admin/jupyterlab'])
  }

  async stop(): Promise<void> {
    await this.dispatcher.destroy()
    await this.hosts.stop()
  }

  /** Logs the node's user in at that node, and returns a function that runs their CLI, which tries that node first. */
  async logIn(node: string) {
    const env = { SUBMARINE_CONFIG: path.join(this.hosts.directory, `${node}.json`) }
    const cwd = path.join(this.hosts.directory, 'project')
    const address = `${this.hosts.machine(node).host.address}:7460`
    const login = ['login', address, '--ca', this.#ca, '--user', userOf(node), '--password-stdin']
    await runCli(login, { env, input: password })
    // After an election or a slow response, the CLI saves another node first. That one may be cut off from the work.
    const config = await readFile(env.SUBMARINE_CONFIG)
    return async (...args: string[]) => {
      await writeFile(env.SUBMARINE_CONFIG, config)
      return runCli(args, { env, cwd })
    }
  }

  /** Disconnects a host that has no tasks, and kills its agent. */
  async turnOff(node: string): Promise<void> {
    await this.hosts.machine(node).host.unplug()
    await this.hosts.killAgent(node)
  }

  async turnOn(node: string): Promise<void> {
    await this.hosts.machine(node).host.plug()
    this.hosts.restartAgent(node)
  }

  /** Drops the packets between these hosts and all others. The test still reaches them. */
  async cutOff(...nodes: string[]): Promise<() => Promise<void>> {
    const change = async (action: string) => {
      for (const node of nodes)
        for (const other of this.hosts.names.filter((name) => name !== node))
          for (const [chain = '', side = ''] of [
            ['INPUT', '--source'],
            ['OUTPUT', '--destination'],
          ]) {
            const rule = [action, chain, side, this.hosts.machine(other).host.address, '--jump', 'DROP']
            const [program = '', ...args] = this.hosts
              .machine(node)
              .host.command(['iptables', '--wait', '--table', 'mangle', ...rule])
            await exec(program, args)
          }
    }
    await change('--append')
    return () => change('--delete')
  }

  /** Runs `steps`, and returns no sooner than when every lease would have expired and been enforced. */
  async outlastLeases(steps?: () => Promise<unknown>): Promise<void> {
    await Promise.all([delay((leaseSeconds + 8) * 1000), steps?.()])
  }

  async recovered(): Promise<void> {
    const isWhole = async () => {
      const { leader, members } = await this.hosts.json<Cluster>('cluster', 'status')
      return leader !== null && members.every(({ reachable }) => reachable)
    }
    await eventually('all nodes follow a leader', () => isWhole().catch(() => false), 120)
  }

  /** Returns the state of each container of a workload on a host, as Docker shows it. */
  async containers(node: string, workload: string): Promise<string[]> {
    const all = await this.hosts.machine(node).engine.docker.listContainers({ all: true })
    return all.filter(({ Labels }) => Labels[labels.task]?.startsWith(workload)).map(({ State }) => State)
  }
}

/** Each node has its own user, because a user's sessions share a home volume and thus a node. */
const userOf = (node: string) => `user-${node}`
