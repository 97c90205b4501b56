import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { password } from '../../test/cluster/lab.ts'
import { Hosts } from '../../test/interop/training/hosts.ts'
import { installCommands } from '../../test/packaging/laptop.ts'
import { debianImage, loadDebianImage } from '../../test/setup/debian-image.ts'
import { startProxy } from '../../test/interop/serving/cluster.ts'
import { startRsync } from '../rsync.ts'

const exec = promisify(execFile)

/** The seconds from the start of a command until its first output on stdout, and until its end. */
export interface Timing {
  readonly firstLine: number
  readonly end: number
  readonly output: string
}

/** Three hosts with an agent and a Docker Engine each, and a user with the installed CLI and a project. */
export class Site {
  readonly hosts: Hosts
  readonly #opened: AsyncDisposableStack
  /** Nothing else is inherited: NODE_EXTRA_CA_CERTS, for one, slows down the start of the CLI. */
  readonly #env: Record<string, string>

  private constructor(hosts: Hosts, opened: AsyncDisposableStack) {
    this.hosts = hosts
    this.#opened = opened
    this.#env = { HOME: this.at('home'), PATH: `${this.at('home/.local/bin')}:${process.env['PATH']}` }
  }

  /** Needs root on Debian, and PyPI. Disposing of the site deletes all its data. */
  static async start(): Promise<Site> {
    await using opened = new AsyncDisposableStack()
    const packager = path.join(import.meta.dirname, '../../test/setup/packaged-agent.ts')
    const entry = path.resolve((await exec(process.execPath, [packager])).stdout.trim())
    let proxy = ''
    const agentEnv = async (address: string) => {
      proxy = opened.adopt(await startProxy(address), (one) => one.stop()).url
      return {}
    }
    const hosts = opened.adopt(await Hosts.start(3, { entry, agentEnv }), (one) => one.stop())
    for (const name of hosts.names) await loadDebianImage(hosts.machine(name).engine.docker)
    await hosts.cli(['environment', 'settings', '--proxy', proxy])
    const site = new Site(hosts, opened.move())
    await site.#setUpUser().catch(async (error: unknown) => {
      await site[Symbol.asyncDispose]()
      throw error
    })
    return site
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#opened.disposeAsync()
  }

  at(name: string): string {
    return path.join(this.hosts.directory, name)
  }

  /** Starts an SSH server on a host, and returns the command that connects to it as `host`. */
  async startSsh(node: string): Promise<string> {
    const rsync = await startRsync(this.at('ssh'), this.hosts.machine(node).host)
    this.#opened.adopt(rsync, async () => void (await rsync.stop()))
    return `ssh -F ${this.at('ssh/ssh_config')}`
  }

  /** Changes one line of the project, which then prints `version`. */
  edit(version: number): Promise<void> {
    const script = `import six\nprint(${version}, flush=True)\nopen("/output/result.txt", "w").write("${version}")\n`
    return writeFile(this.at('project/train.py'), script)
  }

  /** Runs a shell script in the project. Throws if it fails. */
  async time(script: string): Promise<Timing> {
    const began = performance.now()
    const seconds = () => (performance.now() - began) / 1000
    const options = { cwd: this.at('project'), env: this.#env }
    const child = spawn('sh', ['-ec', script], { ...options, stdio: ['ignore', 'pipe', 'pipe'] })
    const result = { firstLine: 0, output: '' }
    child.stdout.on('data', (chunk: Buffer) => {
      result.firstLine ||= seconds()
      result.output += chunk.toString()
    })
    const [stderr] = await Promise.all([text(child.stderr), once(child, 'close')])
    if (child.exitCode !== 0) throw new Error(`${script} failed:\n${result.output}${stderr}`)
    return { ...result, end: seconds() }
  }

  async #setUpUser(): Promise<void> {
    for (let number = 0; number < 100; number++) {
      const directory = this.at(`project/package_${number % 10}`)
      await mkdir(directory, { recursive: true })
      const lines = Array.from({ length: 150 }, (_, line) => `value_${line} = ${number} * ${line}\n`)
      await writeFile(`${directory}/module_${number}.py`, lines.join(''))
    }
    await writeFile(this.at('project/requirements.txt'), 'six==1.17.0\n')
    await this.edit(0)
    await mkdir(this.at('home'))
    const { unix } = await installCommands(`https://${this.hosts.machine('gpu-1').host.address}:7460`)
    await this.time(`
      git init -q; git add .; git -c user.name=Ana -c user.email=ana@example.com commit -qm start
      ${unix}
      echo '${password}' | submarine login --user admin --password-stdin
      submarine run --image ${debianImage} -- python train.py`)
  }
}
