import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { promisify } from 'node:util'
import { startDirectoryHub } from '../test/interop/mirror/directory-hub.ts'
import { largestRss, withSite } from './files.ts'
import { type Goals, type Row, row } from './report.ts'

const exec = promisify(execFile)

export const mirrorGoals: Goals = { 'RSS growth': { most: 200 } }

/** Returns a process's peak resident set size in MiB, or 0 if it has ended. */
function peakOf(pid: number | undefined): number {
  try {
    return Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1024
  } catch {
    return 0
  }
}

/** Carries a model with one file of 2 GB into the mirror of three agents, downloads it in a task, and samples memory. */
export function largeMirrorFile({ quick }: { quick: boolean }): Promise<Row[]> {
  const bytes = quick ? 100e6 : 2e9
  return withSite(async (site) => {
    const model = site.at('model')
    mkdirSync(model)
    writeFileSync(`${model}/config.json`, '{}')
    const create = `head -c ${bytes} /dev/urandom | tee model.safetensors | sha256sum`
    const sha256 = (await exec('sh', ['-c', create], { cwd: model })).stdout.slice(0, 64)
    using hub = await startDirectoryHub('lab/large', model)

    async function measure(...args: string[]) {
      await exec('sync')
      const begun = performance.now()
      const running = site.start(site.root, args, { HF_ENDPOINT: hub.url })
      const peak = { cli: 0, agent: 0 }
      const sampler = setInterval(() => {
        peak.cli = Math.max(peak.cli, peakOf(running.child.pid))
        peak.agent = Math.max(peak.agent, largestRss(site.lab))
      }, 20)
      await running.finally(() => clearInterval(sampler))
      return { time: (performance.now() - begun) / 1000, ...peak }
    }
    const idle = await measure('environment', 'settings', '--offline', 'on')
    const added = await measure('mirror', 'add', 'hf://lab/large', '--to', 'large.tar')
    for (const directory of [model, site.at('home')]) await rm(directory, { recursive: true })
    const imported = await measure('mirror', 'import', 'large.tar')
    const download = `import hashlib, os, urllib.request
file = urllib.request.urlopen(os.environ["HF_ENDPOINT"] + "/lab/large/resolve/main/model.safetensors")
assert hashlib.file_digest(file, "sha256").hexdigest() == "${sha256}"`
    const read = await measure('run', '--no-upload', '--memory', '256Mi', '--', 'python3', '-c', download)

    const name = `mirror, ${bytes / 1e9} GB file`
    return [
      ...Object.entries({ add: added, import: imported, download: read }).map(([step, { time }]) =>
        row(`${name}: ${step}`, 's', [time], []),
      ),
      row(`${name}: add, CLI's RSS growth`, 'MiB', [added.cli - idle.cli], []),
      row(`${name}: import, CLI's RSS growth`, 'MiB', [imported.cli - idle.cli], []),
      row(`${name}: agents' RSS growth`, 'MiB', [Math.max(imported.agent, read.agent) - idle.agent], []),
    ]
  })
}
