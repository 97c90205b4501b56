// The work of one user on one node: a notebook, a job with retries, an endpoint, and a loop that logs to MLflow.
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { fetch } from 'undici'
import { expect } from 'vitest'
import type { Ended } from '../../../cli/testing/run-cli.ts'
import type { Experiment } from '../../../contract/index.ts'
import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
import type { Run } from '../../../contract/tracking/run.ts'
import { eventually } from '../../cluster/lab.ts'
import { pythonImage } from '../serving/programs.ts'
import { Lab } from './lab.ts'
import { type Site, slow } from './site.ts'

/** With these, all work and the build of JupyterLab's kernel fit on a host with two CPUs. */
const small = ['--cpu', '0.2', '--memory', '128Mi']
const medium = ['--cpu', '0.6', '--memory', '1Gi']

export class Work {
  readonly node: string
  /** Runs a CLI command that may fail. */
  readonly attempt: (...args: string[]) => Promise<Ended>
  /** The ID of the job with retries. */
  job = ''
  readonly #site: Site
  readonly #directory: string
  #kernel = ''
  #key = ''
  #replicas: string[] = []

  private constructor(site: Site, node: string, attempt: Work['attempt']) {
    this.#site = site
    this.node = node
    this.attempt = attempt
    this.#directory = path.join(site.shared, node)
  }

  static async start(site: Site, node: string): Promise<Work> {
    const work = new Work(site, node, await site.logIn(node))
    await work.#start()
    return work
  }

  async #start(): Promise<void> {
    await mkdir(this.#directory)
    await chmod(this.#directory, 0o777)
    const here = ['--constraint', `node = ${this.node}`]
    const python = [...here, '--image', pythonImage]
    const count = 'i=0; while :; do i=$((i+1)); echo tick $i; sleep 1; done'
    const job = [...here, ...small, '--retries', '3', '--', 'sh', '-c', count]
    this.job = (await this.cli('run', '-d', '--name', 'job', ...job)).trim()
    const loop = [...medium, ...this.#site.mounts, '--', 'python', 'loop.py', this.#directory]
    await this.cli('run', '-d', '--name', 'loop', ...python, ...loop)
    const server = ['--port', '8000', '--', 'python3', '-m', 'http.server']
    await this.cli('serve', '--name', 'web', ...here, ...small, ...server)
    this.#key = (await this.cli('endpoint', 'api-key', 'create', 'test')).trim()
    this.#replicas = await this.#replicaIds()
    await this.cli('notebook', 'start', '--no-browser', ...python, ...medium)
    const lab = await this.lab()
    this.#kernel = await lab.startKernel()
    expect(await lab.evaluate(this.#kernel, 'answer', 'answer = 6 * 7')).toBe('42')
    await this.expectLogging()
  }

  /** Runs a CLI command and returns its stdout. Throws if it fails. */
  async cli(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(...args)
    if (code !== 0) throw new Error(`submarine ${args.join(' ')} exited with ${code}:\n${stdout}${stderr}`)
    return stdout
  }

  async lab(): Promise<Lab> {
    return Lab.open((await this.cli('notebook', 'open', '--no-browser')).trim(), this.#site.dispatcher)
  }

  /** Expects the notebook to have its variable, the job to go on in its first attempt, and the endpoint to answer. */
  async expectRunning(): Promise<void> {
    const variable = async () => (await this.lab()).evaluate(this.#kernel, 'answer')
    await expect.poll(variable, slow).toBe('42')
    const log = await this.cli('logs', 'job')
    await expect
      .poll(() => this.cli('logs', 'job'), slow)
      .toContain(`tick ${(log.match(/tick/g)?.length ?? 0) + 1}\n`)
    expect((await this.#json<Experiment>('experiment', 'get', 'job')).tasks).toMatchObject([
      { state: 'Running', attempt: 1 },
    ])
    await this.expectAnswer()
  }

  async expectAnswer(): Promise<void> {
    const url = `https://${this.#site.hosts.machine(this.node).host.address}:7461/endpoints/user-${this.node}/web/`
    const response = await fetch(url, {
      headers: { authorization: `Bearer ${this.#key}` },
      dispatcher: this.#site.dispatcher,
    })
    expect(await response.text()).toContain('Directory listing')
  }

  /** Expects the loop to log further points. */
  async expectLogging(): Promise<void> {
    const before = Number(await this.#read('steps'))
    await this.#untilLoop('logs further points', async () => Number(await this.#read('steps')) > before + 10)
  }

  /** Has the loop create a project and a run, log to it, and read everything back. */
  async logSecondRun(): Promise<void> {
    await writeFile(path.join(this.#directory, 'outage'), '')
    await this.#untilLoop('has logged its second run', () => this.#read('second-run'))
    await this.expectLogging()
  }

  /** Kills the agent while the loop logs, and starts it again. */
  async crashAgent(): Promise<void> {
    await this.#site.hosts.killAgent(this.node)
    this.#site.hosts.restartAgent(this.node)
    await this.expectLogging()
    // Otherwise the CLI would switch to another node, which cannot reach this node's session.
    const url = `https://${this.#site.hosts.machine(this.node).host.address}:7460/api/v2/version`
    await expect
      .poll(async () => (await fetch(url, { dispatcher: this.#site.dispatcher })).text(), slow)
      .toContain('version')
  }

  /** Expects reads and saves to work without a leader, and a write to be refused with a message that matches `missing`. */
  async expectUsable(missing: RegExp): Promise<void> {
    const list = await this.attempt('ps')
    expect(list.stdout).toMatch(/job .*Running/)
    expect(list.stderr).toContain('may be stale')
    expect(await this.cli('logs', 'job')).toContain('tick 1\n')
    await this.cli('exec', 'loop', '--', 'sh', '-c', `echo inside >${this.#directory}/exec`)
    expect(await this.#read('exec')).toBe('inside\n')
    const refused = await this.attempt('experiment', 'stop', 'job')
    expect(refused.code).toBe(6)
    expect(refused.stderr).toMatch(missing)
    expect(refused.stderr).toMatch(/hint: .*submarine /)
  }

  async saveNotebook(lab?: Lab): Promise<void> {
    expect(await (lab ?? (await this.lab())).save('notes', 'saved in the outage')).toBe(201)
  }

  /** Ends the loop, and expects the cluster to have everything from the outage exactly once. */
  async expectNothingLost(): Promise<void> {
    await this.expectRunning()
    expect(await this.#replicaIds()).toEqual(this.#replicas)
    await writeFile(path.join(this.#directory, 'end'), '')
    await expect.poll(() => this.#loopState(), slow).toBe('Succeeded')
    const runs = async () =>
      (await this.#json<{ items: Run[] }>('runs', 'list')).items.filter(
        ({ name }) => name === 'first' || name === 'second',
      )
    await expect.poll(runs, slow).toMatchObject([
      {
        id: await this.#read('second-run'),
        status: 'FINISHED',
        project: `user-${this.node}/new-in-outage`,
        params: { lr: '0.1' },
        tags: { phase: 'outage' },
      },
      { name: 'first', status: 'FINISHED' },
    ])
    const [second = '', first = ''] = (await runs()).map(({ id }) => id)
    await this.#expectSteps(first, Number(await this.#read('steps')))
    await this.#expectSteps(second, 20)
    await this.cli('runs', 'download', second, '--to', path.join(this.#directory, 'files'))
    expect(await this.#read('files/notes/result.txt')).toBe('written in the outage')
    const exported = async () => {
      await this.attempt('notebook', 'export', 'notes', '--to', path.join(this.#directory, 'notes.ipynb'))
      return this.#read('notes.ipynb')
    }
    await expect.poll(exported, slow).toContain('saved in the outage')
  }

  async #expectSteps(run: string, count: number): Promise<void> {
    const [head = [], ...rows] = (await this.cli('runs', 'export', run, 'loss'))
      .trim()
      .split('\n')
      .map((line) => line.split(','))
    expect(rows.map((row) => Number(row[head.indexOf('step')]))).toEqual([...Array(count).keys()])
  }

  async #untilLoop(what: string, check: () => Promise<unknown>): Promise<void> {
    await eventually(`the loop on ${this.node} ${what}`, check, 120).catch(async (cause: unknown) => {
      const { stdout, stderr } = await this.attempt('logs', 'loop')
      throw new Error(`The loop on ${this.node} is stuck:\n${stdout}${stderr}`, { cause })
    })
  }

  async #loopState(): Promise<string> {
    return (await this.#json<Experiment>('experiment', 'get', 'loop')).state
  }

  async #replicaIds(): Promise<string[]> {
    return (await this.#json<Endpoint>('endpoint', 'get', 'web')).replicas.map(({ id }) => id)
  }

  async #json<T>(...args: string[]): Promise<T> {
    return JSON.parse(await this.cli(...args, '-o', 'json')) as T
  }

  #read(name: string): Promise<string> {
    return readFile(path.join(this.#directory, name), 'utf8').catch(() => '')
  }
}
