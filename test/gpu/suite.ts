// Runs the checks inside the namespaces of run.sh, and writes gpu-report.md. The pack has no npm packages, so the files
// that this one loads import only types from the project.
import { execFileSync, spawnSync } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { release } from 'node:os'
import path from 'node:path'
import { benchmarks } from './benchmarks.ts'
import { checks, stopJobs } from './checks.ts'
import { askDocker } from './docker.ts'
import { importImage } from './image.ts'
import { eventually, Server } from './server.ts'
import { suspensionChecks } from './suspension.ts'

const [directory = '', python = '', ...asked] = process.argv.slice(2)
const hasGpu = spawnSync('nvidia-smi', ['-L']).status === 0
const measured = hasGpu ? Object.keys(benchmarks) : ['bench-compile', 'bench-chat']
const usual = { ...checks, ...suspensionChecks }
const all = { ...usual, ...benchmarks }
const names = asked.length
  ? asked.flatMap((name) => (name === 'bench' ? measured : name))
  : Object.keys(usual)
const unknown = names.find((name) => !Object.hasOwn(all, name))
if (unknown) throw new Error(`Unknown check ${unknown}. The checks are ${Object.keys(all).join(', ')}.`)

const output = (program: string, ...args: string[]) =>
  execFileSync(program, args, { encoding: 'utf8' }).trim()
const fenced = (text: string) => `\`\`\`\`text\n${text}\n\`\`\`\``
const results: string[] = []
const details: string[] = []

function freeGpu(): string {
  const busy = output('nvidia-smi', '--query-compute-apps=gpu_uuid', '--format=csv,noheader')
  const uuids = output('nvidia-smi', '--query-gpu=uuid', '--format=csv,noheader').split('\n')
  const free = uuids.find((uuid) => !busy.includes(uuid))
  if (!free) throw new Error('Every GPU is in use. The suite needs one for itself.')
  return free
}

const hasModule = (name: string) =>
  output(python, '-c', `import importlib.util as u; print(bool(u.find_spec('${name}')))`) === 'True'

async function record(name: string, work: () => Promise<string>): Promise<boolean> {
  const started = Date.now()
  const [result, note] = await work().then(
    (figures) => ['passed', figures] as const,
    (error: Error) => ['FAILED', error.message] as const,
  )
  if (result === 'FAILED') process.exitCode = 1
  const seconds = Math.round((Date.now() - started) / 1000)
  console.log(`${name}: ${result} after ${seconds} s. ${note}`)
  results.push(`| ${name} | ${result} | ${seconds} | ${note.split('\n')[0]?.replaceAll('|', '\\|')} |`)
  details.push(`## ${name}`, fenced([note, ...server.transcript.splice(0)].join('\n')))
  await writeReport()
  return result === 'passed'
}

/** Rewritten after each check, so that an interrupted run leaves a report too. */
async function writeReport(): Promise<void> {
  const table = ['| Check | Result | Seconds | Notes |', '| --- | --- | --- | --- |', ...results].join('\n')
  const logs = ['dockerd.log', 'agent.log'].map(async (name) => {
    const log = await readFile(path.join(directory, name), 'utf8').catch(String)
    return `## ${name}\n\n${fenced(log.slice(-30_000))}`
  })
  const parts = [
    '# GPU report',
    table,
    ...details,
    ...(await Promise.all(logs)),
    '## nvidia-smi -q -x',
    fenced(smi),
  ]
  await writeFile('gpu-report.md', `${parts.join('\n\n')}\n`)
}

const smi = hasGpu ? output('nvidia-smi', '-q', '-x') : 'This server has no GPU.'
const server = new Server(directory, python, hasGpu ? freeGpu() : '')
try {
  const isReady = await record('set-up', async () => {
    const docker = JSON.parse(await eventually('Docker', () => askDocker('GET', '/version'))) as {
      Version: string
    }
    console.log('Copying this Python and its libraries into an image …')
    ;[server.image] = await Promise.all([importImage(python), server.start()])
    const torch = output(python, '-c', 'import importlib.metadata as m; print(m.version("torch"))')
    const agent = (await server.ok('--version')).trim()
    return `agent ${agent}, Linux ${release()}, Docker ${docker.Version}, PyTorch ${torch}`
  })
  for (const name of isReady ? names : []) {
    const check = all[name]!
    const missing = check.needs?.filter((module) => !hasModule(module)) ?? []
    if (missing.length) {
      console.log(`${name}: skipped, because python3 lacks ${missing.join(', ')}.`)
      results.push(`| ${name} | skipped | | python3 lacks ${missing.join(', ')} |`)
    } else await record(name, () => check.run(server).finally(() => stopJobs(server)))
  }
  await writeReport()
  console.log(`The report is in ${path.resolve('gpu-report.md')}.`)
} finally {
  await server.stop()
}
