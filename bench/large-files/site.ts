import { execFile } from 'node:child_process'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { type Experiment, type Explanation, isFinal } from '../../contract/index.ts'
import { Hosts } from '../../test/interop/training/hosts.ts'
import { type Rsync, startRsync } from '../rsync.ts'
import { residentMiB } from '../start/site.ts'

const exec = promisify(execFile)

/** The events of a job, in seconds since the epoch. All hosts have this machine's clock. */
export interface JobTimes {
  readonly submitted: number
  readonly firstLine: number
  readonly exit: number
  /** When `finished` first saw that state, which can be a quarter of a second late. */
  readonly succeeded: number
}

/** Three hosts with an agent and a Docker Engine each. `gpu-1` has one stand-in GPU. */
export class Site {
  readonly hosts: Hosts
  /** The largest growth of an agent's resident memory so far, in MiB. */
  growth = 0
  readonly #entry: string
  readonly #opened = new AsyncDisposableStack()

  private constructor(hosts: Hosts, entry: string) {
    this.hosts = hosts
    this.#entry = entry
    this.#opened.defer(() => hosts.stop())
  }

  /** `entry` is the script of the packaged `submarine` command. Disposing of the site deletes all its data. */
  static async start(entry: string): Promise<Site> {
    const site = new Site(await Hosts.start(3, { gpu: 'gpu-1', entry }), entry)
    for (const name of site.hosts.names) await site.#watchMemory(site.hosts.machine(name).agent?.pid ?? 0)
    return site
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#opened.disposeAsync()
  }

  at(name: string): string {
    return path.join(this.hosts.directory, name)
  }

  async startRsync(node: string): Promise<Rsync> {
    const rsync = await startRsync(this.at(`ssh-${node}`), this.hosts.machine(node).host)
    return this.#opened.adopt(rsync, async () => void (await rsync.stop()))
  }

  /** Runs the CLI as its own process, as a user does. */
  async cli(...args: string[]): Promise<void> {
    const env = { ...this.hosts.env, HOME: this.at('home'), PATH: process.env['PATH'] }
    await exec(process.execPath, [this.#entry, ...args], { env })
  }

  /** Submits a shell script that runs in /output on a node, and returns the experiment's ID. */
  async submit(node: string, script: string, ...options: string[]): Promise<string> {
    const timed = `date +%s.%N && cd /output && ${script} && date +%s.%N`
    const common = ['--detach', '--no-upload', '--memory', '1Gi', '--constraint', `node = ${node}`]
    return (await this.hosts.cli(['run', ...common, ...options, '--', 'sh', '-c', timed])).trim()
  }

  /** Waits for a job's end. Throws unless it succeeds. */
  async finished(id: string): Promise<JobTimes> {
    const job = await this.#until(id, ({ state }) => isFinal(state))
    const succeeded = Date.now() / 1000
    const log = await this.hosts.cli(['logs', id])
    if (job.state !== 'Succeeded') throw new Error(`${id} failed: ${JSON.stringify(job.tasks)}\n${log}`)
    const [firstLine = NaN, exit = NaN] = (log.match(/^\d+\.\d+$/gm) ?? []).map(Number)
    const copies = job.tasks[0]?.artifacts?.copies ?? 2
    if (copies < 2) throw new Error(`${id} succeeded with one copy of its outputs.`)
    return { submitted: Date.parse(job.created_at) / 1000, firstLine, exit, succeeded }
  }

  async running(id: string): Promise<void> {
    await this.#until(id, ({ state }) => state === 'Running' || isFinal(state))
  }

  /** Waits until a node has fetched the inputs of a pending job. Throws if that fails, or does not begin. */
  async prefetched(id: string): Promise<void> {
    for (const began = Date.now(); ; await sleep(1000)) {
      const { prefetch: [progress] = [] } = await this.hosts.json<Explanation>('experiment', 'why', id)
      if (progress?.code === 'prefetch_ready') return
      if (progress ? progress.code !== 'prefetch_fetching' : Date.now() - began > 300_000)
        throw new Error(`The inputs of ${id} were not prefetched. ${progress?.message ?? ''}`)
    }
  }

  /** Returns the node that stores the fewest bytes. After one large save, it is the one without a copy. */
  async emptiestNode(): Promise<string> {
    const script = 'du -s gpu-*/agent | sort -n | head -n 1 | grep -o "gpu-[0-9]"'
    return (await exec('sh', ['-c', script], { cwd: this.hosts.directory })).stdout.trim()
  }

  async #until(id: string, test: (job: Experiment) => boolean): Promise<Experiment> {
    for (;;) {
      const job = await this.hosts.json<Experiment>('experiment', 'get', id)
      if (test(job)) return job
      await sleep(250)
    }
  }

  async #watchMemory(pid: number): Promise<void> {
    const before = await residentMiB(pid)
    const sample = async () => {
      const now = await residentMiB(pid).catch(() => before)
      this.growth = Math.max(this.growth, now - before || 0)
    }
    this.#opened.use(setInterval(() => void sample(), 250))
  }
}
