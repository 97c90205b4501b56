// Hosts that cannot reach the internet, and this machine as the connected computer.
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect } from 'vitest'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { Mirror } from '../../../contract/mirror/mirror.ts'
import { eventually } from '../../cluster/lab.ts'
import { debianImage, loadDebianImage } from '../../setup/debian-image.ts'
import { Hosts } from '../training/hosts.ts'
import { startDirectoryHub } from './directory-hub.ts'

type Variables = Record<string, string>

/** Only gpu-1 has the image. */
export const taskOptions = [
  '--image',
  debianImage,
  '--cpu',
  '1',
  '--memory',
  '2Gi',
  '--constraint',
  'node = gpu-1',
]
const downloads = path.join(import.meta.dirname, '../../../node_modules/.cache/mirror-downloads')

export class Site {
  readonly hosts: Hosts
  /** Returns the number of packets that each host has tried to send outside. */
  readonly outboundPackets: () => Promise<number[]>
  /** The environment of the connected computer, which is logged in to no cluster. */
  readonly connected: Variables
  #files = 0

  private constructor(hosts: Hosts, outboundPackets: () => Promise<number[]>) {
    this.hosts = hosts
    this.outboundPackets = outboundPackets
    this.connected = {
      ...(process.env as Variables),
      PATH: `${process.env['PATH']}:${path.dirname(shippedFiles.uv)}`,
      SUBMARINE_CONFIG: path.join(hosts.directory, 'connected.json'),
      XDG_CACHE_HOME: downloads,
    }
  }

  /** Disposing of `cleanup` stops the site, also after a failed start. */
  static async start(cleanup: AsyncDisposableStack, hostCount = 3): Promise<Site> {
    const hosts = cleanup.adopt(await Hosts.start(hostCount, { share: ['6', '16Gi'] }), (one) => one.stop())
    await loadDebianImage(hosts.machine('gpu-1').engine.docker)
    // Until then, the agent would ask a registry for the image.
    await eventually(
      'the image is known',
      async () => (await hosts.cli(['image', 'list'])).includes('debian-python'),
      120,
    )
    await hosts.cli(['environment', 'settings', '--offline', 'on'])
    return new Site(hosts, await hosts.cutOff())
  }

  /** Writes files to a new or existing directory, and returns its path. */
  async directory(name: string, files: Variables = {}): Promise<string> {
    const root = path.join(this.hosts.directory, 'projects', name)
    await mkdir(root, { recursive: true })
    for (const [file, text] of Object.entries(files)) {
      await mkdir(path.dirname(path.join(root, file)), { recursive: true })
      await writeFile(path.join(root, file), text)
    }
    return root
  }

  /** Runs a shell command as a job with the code in `cwd`. The output includes the reason for a failure. */
  async job(
    cwd: string,
    command: string,
    env = this.hosts.env,
    options: string[] = [],
  ): Promise<{ code: number | null; output: string }> {
    const { code, stdout, stderr } = await runCli(
      ['run', ...taskOptions, ...options, '--', 'sh', '-c', command],
      {
        env,
        cwd,
      },
    )
    return { code, output: stdout + stderr }
  }

  /** Like `job`, for one that must succeed. */
  async outputOf(cwd: string, command: string, env = this.hosts.env): Promise<string> {
    const { code, output } = await this.job(cwd, command, env)
    expect(code, output).toBe(0)
    return output
  }

  async misses(): Promise<string[]> {
    return (await this.hosts.json<Mirror>('mirror')).misses.map(({ name }) => name).sort()
  }

  /** Runs `submarine mirror add` on the connected computer, and returns the path of its file. */
  async fetch(args: string[], more: Variables = {}, cwd = this.hosts.directory): Promise<string> {
    const file = path.join(this.hosts.directory, `carried-${++this.#files}.tar`)
    const env = { ...this.connected, ...more }
    const { code, stderr } = await runCli(['mirror', 'add', ...args, '--to', file], { env, cwd })
    expect(code, stderr).toBe(0)
    return file
  }

  /** Like `fetch`, for a repository of our own. */
  async fetchRepository(name: string, files: Variables): Promise<string> {
    using hub = await startDirectoryHub(name, await this.directory(name, files))
    return await this.fetch([`hf://${name}`], { HF_ENDPOINT: hub.url })
  }

  /** Returns the ID of the import. */
  async import(file: string, env = this.hosts.env): Promise<string> {
    const { code, stdout, stderr } = await runCli(['mirror', 'import', file, '-o', 'json'], { env })
    expect(code, stderr).toBe(0)
    return (JSON.parse(stdout) as { id: string }).id
  }

  /** Runs the last command that `output` advises, and imports its file. */
  async followAdvice(output: string, cwd?: string): Promise<void> {
    const words = [...output.matchAll(/submarine mirror add ([^`\n]*)/g)].at(-1)?.[1]
    expect(words, output).toBeDefined()
    await this.import(await this.fetch(words?.replaceAll("'", '').split(' ') ?? [], {}, cwd))
  }

  /** Carries all recorded misses over in one file. */
  async fillMisses(): Promise<void> {
    const request = path.join(this.hosts.directory, 'request.json')
    await this.hosts.cli(['mirror', 'request', '--to', request])
    await this.import(await this.fetch(['-f', request]))
  }
}
