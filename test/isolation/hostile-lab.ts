// Three agents, each with a Docker Engine on a small disk of its own, and two members: mallory attacks, ana works.
import { execFile } from 'node:child_process'
import { mkdir, mkdtemp, rm, symlink } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { layerOf, layoutArchive, type Made } from '../../agent/api/testing/image-archives.ts'
import { type Client, createClient, type Experiment, type ExperimentInput } from '../../contract/index.ts'
import { type Agent, Lab, password } from '../cluster/lab.ts'
import { type Engine, startEngine } from '../docker/engine.ts'

export const exec = promisify(execFile)
type Member = 'ana' | 'mallory'

export class HostileLab {
  lab!: Lab
  readonly engines: Engine[] = []
  /** Mount points, in the order of the agents. */
  readonly disks: string[] = []
  readonly tokens = { ana: '', mallory: '' }
  #root = ''
  #shell: Buffer = Buffer.alloc(0)

  /** With `split`, that agent (from 1) has its tasks and its engine on two other file systems than its state. */
  async start(agents = 3, { split = 0 } = {}): Promise<void> {
    // An engine's sockets need a short path.
    const root = (this.#root = await mkdtemp('/tmp/iso-'))
    await mkdir(path.join(root, 'lab'))
    for (let at = 1; at <= agents; at++) {
      const disk = path.join(root, `d${at}`)
      // No blocks are reserved for root, as on XFS: a task can take the last one from the agent.
      const script =
        'mkfs.ext4 -q -m 0 -N 40000 "$0.img" 3G && mkdir "$0" && mount -o loop,discard "$0.img" "$0"'
      await exec('sh', ['-c', script, disk])
      this.disks.push(disk)
      await mkdir(path.join(disk, 'data'), { mode: 0o700 })
      await symlink(path.join(disk, 'data'), path.join(root, 'lab', `host-${at}`))
      if (at === split) {
        await exec('sh', [
          '-c',
          script.replaceAll('$0.img', '$1'),
          path.join(disk, 'data/tasks'),
          `${disk}-tasks.img`,
        ])
        await rm(path.join(disk, 'data/tasks/lost+found'), { recursive: true })
      }
      this.engines.push(await startEngine({ root: path.join(at === split ? root : disk, `e${at}`) }))
    }
    const docker = this.engines.map(({ socket }) => ({ socket, image: 'shell:1' }))
    this.lab = await Lab.start({ agents, folder: path.join(root, 'lab'), docker })
    this.#shell = await shellLayer()
    await this.import(this.lab.client(), 'shell:1', this.image('admin'))
    for (const name of ['ana', 'mallory'] as const) {
      await this.lab.client().call('users.create', { body: { name, password } })
      this.tokens[name] = (
        await this.lab.client().call('login.create', { body: { user: name, password } })
      ).token
    }
  }

  /** An image with a shell, in which `cat /file.txt` prints `marker`. */
  image(marker: string, more: Made = {}): Made {
    const architecture = process.arch === 'arm64' ? 'arm64' : 'amd64'
    return { architecture, layers: [this.#shell, layerOf(`${marker}\n`)], ...more }
  }

  async import(by: Client, name: string, ...images: Made[]): Promise<void> {
    await by.raw('images.import', {}, new Uint8Array(layoutArchive(images, name)))
  }

  /** A member's client. Like the CLI, it tries the next agent while one restarts or has no leader. */
  as(member: Member): Client {
    return createClient(async (url, init) => {
      const headers = { ...(init.headers as object), authorization: `Bearer ${this.tokens[member]}` }
      for (const deadline = performance.now() + 30_000; performance.now() < deadline;) {
        for (const agent of this.lab.agents) {
          const response = await fetch(agent.url + url, { ...init, headers }).catch(() => undefined)
          if (response && response.status !== 503) return response
        }
        await new Promise((resolve) => setTimeout(resolve, 100))
      }
      throw new Error(`no agent answered ${url}`)
    })
  }

  submit(
    member: Member,
    command: string,
    on?: Agent,
    more: Partial<ExperimentInput> = {},
  ): Promise<Experiment> {
    const constraints = on ? [`node = ${on.name}`] : []
    const body = { name: member, command, resources: 'cpu=0.5, memory=128Mi', constraints, ...more }
    return this.as(member).call('experiments.create', {
      body,
      headers: { 'idempotency-key': crypto.randomUUID() },
    })
  }

  /** Runs a command to its end, and returns its log. */
  async output(...args: Parameters<HostileLab['submit']>): Promise<string[]> {
    const { id } = await this.submit(...args)
    const { state, reason } = await this.lab.ended(id)
    if (state !== 'Succeeded') throw new Error(`${state}: ${reason?.message}`)
    return this.lab.logOf(id)
  }

  async stop(): Promise<void> {
    await (this.lab as Lab | undefined)?.stop()
    await Promise.all(this.engines.map((engine) => engine.stop()))
    for (const disk of this.disks) await exec('umount', ['--lazy', disk])
    await rm(this.#root, { recursive: true, force: true })
  }
}

/** A few of this machine's programs with their libraries, and a /tmp: 4 MB that any engine can run. */
export async function shellLayer(): Promise<Buffer> {
  const script = `programs=$(for name in sh cat mkdir rm sleep fallocate head ln mkfifo sha256sum truncate; do echo /bin/$name; done)
    libraries=$(ldd $programs | grep -o '/[^ :]* (' | cut -d' ' -f1 | sort -u)
    tar -ch --no-recursion $programs $libraries /tmp`
  return (await exec('sh', ['-c', script], { encoding: 'buffer', maxBuffer: 64 << 20 })).stdout
}
