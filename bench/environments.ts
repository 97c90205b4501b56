// Measures the time from a command to the first line of a task whose project needs packages from PyPI.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { Started } from '../agent/compose/context.ts'
import { shippedFiles } from '../agent/daemon/shipped-files.ts'
import { du } from '../agent/node/host/disk/usage.ts'
import { removeTree } from '../agent/store/disk.ts'
import { every } from '../agent/time/every.ts'
import { bundleCode } from '../resources/agent-package/code.ts'
import { Lab } from '../test/cluster/lab.ts'
import { startEngine } from '../test/docker/engine.ts'
import { debianImage, loadDebianImage } from '../test/setup/debian-image.ts'
import { largestRss } from './files.ts'
import { type Goals, type Row, row } from './report.ts'

export const environmentGoals: Goals = {
  'first build': { leastRatio: 0.4 },
  'add one package': { leastRatio: 0.15 },
  'new disk use per added package': { most: 100 },
}

const exec = promisify(execFile)
/** Small packages without dependencies. Each gives one sample. */
const additions = ['einops', 'tabulate', 'termcolor']

interface Site {
  readonly root: string
  readonly lab: Lab
  /** The working directory and environment of all commands. */
  readonly shell: { readonly cwd: string; readonly env: NodeJS.ProcessEnv }
}

async function startSite(started: Started): Promise<Site> {
  const root = started.add(await mkdtemp('/tmp/e-'), removeTree)
  const { docker, socket } = started.add(await startEngine({ root }), (it) => it.stop())
  await loadDebianImage(docker)
  const options = { agents: 1, docker: { socket }, memory: 8 * 1024 ** 3 }
  const lab = started.add(await Lab.start(options), (it) => it.stop())
  await bundleCode(path.join(root, 'cli'), '0.0.0')
  await writeFile(path.join(root, 'cli/package.json'), '{"type":"module"}')
  const env = {
    ...process.env,
    DOCKER_HOST: `unix://${socket}`,
    PATH: `${path.dirname(shippedFiles.uv)}:${process.env['PATH']}`,
    NODE_COMPILE_CACHE: path.join(root, 'compiled'),
    SUBMARINE_ADDRESS: lab.agentOf('node-1').url,
    SUBMARINE_TOKEN: lab.token,
    XDG_CACHE_HOME: path.join(root, 'cache'),
    UV_CACHE_DIR: path.join(root, 'cache/uv'),
    // The image has the host's release of Debian, and so the same interpreter.
    UV_PYTHON: '/usr/bin/python3',
  }
  const shell = { cwd: path.join(root, 'project'), env }
  await mkdir(shell.cwd)
  await exec('uv', ['init', '--bare'], shell)
  return { root, lab, shell }
}

/** Runs a command to its end. Returns its output, and the seconds until the first of it. Throws if it fails. */
async function firstLine({ shell }: Site, program: string, args: string[]) {
  // One side must not pay for writing the other side's data to disk.
  await exec('sync')
  const began = performance.now()
  const child = spawn(program, args, { ...shell, stdio: ['ignore', 'pipe', 'pipe'] })
  const result = { seconds: 0, output: '' }
  child.stdout.on('data', (chunk: Buffer) => {
    result.seconds ||= (performance.now() - began) / 1000
    result.output += chunk.toString()
  })
  const [stderr] = await Promise.all([text(child.stderr), once(child, 'close')])
  if (child.exitCode !== 0) throw new Error(`${program} ${args.join(' ')} failed:\n${result.output}${stderr}`)
  return result
}

/** Adds a package to the project's lock, and runs the project on both sides. */
async function measure(site: Site, name: string) {
  const { root, lab, shell } = site
  await exec('uv', ['add', '--no-sync', '--cache-dir', path.join(root, 'lock-cache'), name], shell)
  const code = `from importlib.metadata import version; print(version("${name}"))`
  const script = `UV_PROJECT_ENVIRONMENT=$0 uv sync --locked && docker run --rm --network host -v "$0:$0:ro" "$1" "$0/bin/python" -c "$2"`
  const peer = await firstLine(site, 'sh', ['-c', script, path.join(root, `env-${name}`), debianImage, code])
  const before = await du('-k', [lab.folder])
  let rss = largestRss(lab)
  const run = [path.join(root, 'cli/submarine.js'), 'run', '--image', debianImage, '--', 'python', '-c', code]
  const stopSampling = every(100, () => (rss = Math.max(rss, largestRss(lab))))
  const ours = await firstLine(site, process.execPath, run).finally(stopSampling)
  if (ours.output !== peer.output) throw new Error(`The task printed ${ours.output}, and uv's ${peer.output}`)
  const megabytes = (((await du('-k', [lab.folder])) - before) * 1024) / 1e6
  return { ours: ours.seconds, peer: peer.seconds, megabytes, rss }
}

/**
 * Compares one node with `uv sync` into a new environment followed by `docker run`. `large` is the package of the first
 * build. Needs root on Debian, uv and PyPI.
 */
export async function compareEnvironments(large: string): Promise<Row[]> {
  const started = new Started()
  try {
    const site = await startSite(started)
    const idle = largestRss(site.lab)
    const first = await measure(site, large)
    const later: (typeof first)[] = []
    for (const name of additions) later.push(await measure(site, name))
    const all = (key: keyof typeof first) => later.map((sample) => sample[key])
    return [
      row('first build', 's', [first.ours], [first.peer], true),
      row('add one package', 's', all('ours'), all('peer'), true),
      row(`new disk use for ${large}`, 'MB', [first.megabytes], []),
      row('new disk use per added package', 'MB', all('megabytes'), []),
      row('agent RSS when idle', 'MiB', [idle], []),
      row(`peak agent RSS for ${large}`, 'MiB', [first.rss], []),
      row('peak agent RSS per added package', 'MiB', all('rss'), []),
    ]
  } finally {
    await started.stop()
  }
}
