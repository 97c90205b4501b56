import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { bundleCode } from '../resources/agent-package/code.ts'
import { Lab } from '../test/cluster/lab.ts'
import { type Goals, type Row, row } from './report.ts'
import { type Rsync, startRsync } from './rsync.ts'

const exec = promisify(execFile)
const MiB = 1024 ** 2

export const filesGoals: Goals = {
  'upload after one edit': { leastRatio: 0.5 },
  'first upload': { leastRatio: 0.3 },
  'download outputs': { leastRatio: 0.3 },
}

/** Three agents, and the bundled CLI as users install it. */
class Site {
  readonly root: string
  readonly lab: Lab
  #env: NodeJS.ProcessEnv = {}

  constructor(root: string, lab: Lab) {
    this.root = root
    this.lab = lab
  }

  async install(): Promise<void> {
    await bundleCode(this.at('cli'), '0.0.0')
    await writeFile(this.at('cli/package.json'), '{"type":"module"}')
    await writeFile(this.at('ca.pem'), await (await this.lab.client().raw('ca.get', {})).text())
    this.#env = {
      PATH: process.env.PATH,
      HOME: this.at('home'),
      NODE_COMPILE_CACHE: this.at('compiled'),
      SUBMARINE_ADDRESS: this.lab.agents.map(({ tls }) => `https://127.0.0.1:${tls}`).join(','),
      SUBMARINE_CA: this.at('ca.pem'),
      SUBMARINE_TOKEN: this.lab.token,
    }
    await this.cli(this.root, 'experiment', 'list')
  }

  at(name: string): string {
    return path.join(this.root, name)
  }

  start(cwd: string, args: string[], env: NodeJS.ProcessEnv = {}) {
    return exec(process.execPath, [this.at('cli/submarine.js'), ...args], {
      cwd,
      env: { ...this.#env, ...env },
    })
  }

  async cli(cwd: string, ...args: string[]): Promise<string> {
    return (await this.start(cwd, args)).stdout.trim()
  }

  /** Uploads a project, and submits a task that copies it to its outputs. Returns the experiment's ID. */
  submit(project: string, command = 'cp -a . "$SUBMARINE_OUTPUT"'): Promise<string> {
    return this.cli(project, 'run', '--detach', '--memory', '256Mi', '--', command)
  }

  async succeeded(id: string): Promise<void> {
    const ended = await this.lab.ended(id, 3600)
    if (ended.state !== 'Succeeded') throw new Error(`${id} ended as ${JSON.stringify(ended.tasks)}`)
  }

  download(id: string, directory: string): Promise<string> {
    return this.cli(this.root, 'experiment', 'download', id, '--to', directory)
  }
}

export async function withSite<T>(job: (site: Site) => Promise<T>): Promise<T> {
  const root = await mkdtemp(path.join(os.tmpdir(), 'submarine-files-'))
  const lab = await Lab.start({ agents: 3 })
  try {
    const site = new Site(root, lab)
    await site.install()
    return await job(site)
  } finally {
    await lab.stop()
    await rm(root, { recursive: true, force: true })
  }
}

/** Writes random files of varying size, 100 to a directory, so that nothing can be compressed or shared. */
function createProject(directory: string, files: number, bytes: number): void {
  for (let at = 0; at < files; at++) {
    const parent = path.join(
      directory,
      `package_${Math.floor(at / 1000)}`,
      `module_${Math.floor(at / 100) % 10}`,
    )
    if (at % 100 === 0) mkdirSync(parent, { recursive: true })
    const size = Math.round((bytes / files) * (0.1 + (at % 10) / 5))
    writeFileSync(path.join(parent, `file_${at}.py`), randomBytes(size))
  }
  writeFileSync(path.join(directory, 'train.py'), 'print("training")\n')
  writeFileSync(
    path.join(directory, '.gitignore'),
    '*.pyc\n*.log\n*.egg-info/\nbuild/\ndist/\n/data/\nwandb/\n',
  )
}

/** Returns how long a job takes, in seconds. */
export async function seconds(job: () => Promise<unknown>): Promise<number> {
  // One side must not pay for writing the other side's data to disk.
  await exec('sync')
  const begun = performance.now()
  await job()
  return (performance.now() - begun) / 1000
}

const steps = ['first upload', 'upload after one edit', 'download outputs'] as const
type Times = Record<(typeof steps)[number], [ours: number, rsync: number]>

/** Our upload time is all of `submarine run --detach`, including the second replica and the submission. */
async function measure(site: Site, rsync: Rsync, directory: string): Promise<Times> {
  const at = (name: string) => path.join(directory, name)
  const upload = async (command?: string): Promise<[string, [number, number]]> => {
    let id = ''
    const theirs = await seconds(() => rsync.copy(`${at('project')}/`, `host:${at('remote')}`))
    const ours = await seconds(async () => (id = await site.submit(at('project'), command)))
    await site.succeeded(id)
    return [id, [ours, theirs]]
  }
  const [, first] = await upload('exit 0')
  appendFileSync(at('project/train.py'), 'print("one more line")\n')
  const [id, edited] = await upload()
  const theirs = await seconds(() => rsync.copy(`host:${at('remote')}/`, at('theirs')))
  const ours = await seconds(() => site.download(id, at('ours')))
  await exec('diff', ['-r', at('project'), at('ours')])
  return { 'first upload': first, 'upload after one edit': edited, 'download outputs': [ours, theirs] }
}

/** Compares uploads and downloads of 10,000 files and 300 MiB with rsync over SSH. */
export function compareFiles({ quick }: { quick: boolean }): Promise<Row[]> {
  const [rounds, files, bytes] = quick ? [1, 500, 15 * MiB] : [3, 10_000, 300 * MiB]
  return withSite(async (site) => {
    const rsync = await startRsync(site.at('ssh'))
    const times: Times[] = []
    try {
      for (let round = 0; round < rounds; round++) {
        const directory = site.at(`round-${round}`)
        createProject(path.join(directory, 'project'), files, bytes)
        // The CLI does not trust the timestamps of files that are less than two seconds old.
        await sleep(2100)
        times.push(await measure(site, rsync, directory))
        await rm(directory, { recursive: true })
      }
    } finally {
      await rsync.stop()
    }
    const side = (step: keyof Times, at: 0 | 1) => times.map((one) => one[step][at])
    return steps.map((step) => row(step, 's', side(step, 0), side(step, 1), true))
  })
}

/** Passes a 5 GB file, then 100,000 files, through upload, outputs and download, and samples the agents' memory. */
export function largeFiles({ quick }: { quick: boolean }): Promise<Row[]> {
  const [bytes, files] = quick ? [100e6, 2000] : [5e9, 100_000]
  return withSite(async (site) => {
    const rows = [row('idle: largest agent RSS', 'MiB', [largestRss(site.lab)], [])]
    const project = site.at('project')
    mkdirSync(project)
    await exec('sh', ['-c', `head -c ${bytes} /dev/urandom > model.bin`], { cwd: project })
    rows.push(...(await roundTrip(site, `${bytes / 1e9} GB file`, project)))
    createProject(project, files, files * 2000)
    return [...rows, ...(await roundTrip(site, `${files} files`, project))]
  })
}

async function roundTrip(site: Site, name: string, project: string): Promise<Row[]> {
  const rows: Row[] = []
  const step = async (what: string, job: () => Promise<unknown>) => {
    let peak = largestRss(site.lab)
    const sampler = setInterval(() => (peak = Math.max(peak, largestRss(site.lab))), 100)
    const time = await seconds(job).finally(() => clearInterval(sampler))
    rows.push(
      row(`${name}: ${what}`, 's', [time], []),
      row(`${name}: ${what}, largest agent RSS`, 'MiB', [peak], []),
    )
  }
  let id = ''
  await step('upload', async () => (id = await site.submit(project)))
  await step('run and save', () => site.succeeded(id))
  await step('download', () => site.download(id, site.at('results')))
  await exec('diff', ['-r', project, site.at('results')])
  for (const directory of [project, site.at('results')]) await rm(directory, { recursive: true })
  return rows
}

/** Returns the largest resident set size among the agents, in MiB. */
export function largestRss({ agents }: Lab): number {
  const statuses = agents.map(({ process }) => readFileSync(`/proc/${process?.pid}/status`, 'utf8'))
  return Math.max(...statuses.map((status) => Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) / 1024))
}
