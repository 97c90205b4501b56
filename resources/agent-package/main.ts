// npm run package:agent [-- --arch x64|arm64] [--key FILE]: builds the agent's packages in dist/.
// With --update, which `cluster create` uses, it builds only the archives that are missing or out of date.
// Progress goes to stderr, and the paths go to stdout.
import { existsSync } from 'node:fs'
import { readFile, stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { stampOf } from '../../cli/build-console.js'
import manifest from '../../package.json' with { type: 'json' }
import { type Architecture, architectureOf, architectures as all } from './architecture.ts'
import { root } from './code.ts'
import { archiveName, cloneKeyFile, packageAgent } from './package.ts'

const dist = path.join(root, 'dist')
const inputs =
  'agent cli client container contract docs main onboarding raft renderer resources sdk/python LICENSE package.json package-lock.json'

const archiveOf = (arch: Architecture) => path.join(dist, archiveName(manifest.version, arch))
const stampFile = (arch: Architecture) => path.join(dist, `.inputs-${arch}`)

/** Describes an archive with its sources. The stamp changes if another build replaces it, or if the key changes. */
async function stamp(sources: string, arch: Architecture, key: string): Promise<string> {
  const files = [archiveOf(arch), `${archiveOf(arch)}.sig`, key]
  const times = await Promise.all(files.map(async (file) => existsSync(file) && (await stat(file)).mtimeMs))
  return JSON.stringify([sources, times])
}

async function main(): Promise<string[]> {
  const { values } = parseArgs({
    options: {
      key: { type: 'string' },
      arch: { type: 'string', multiple: true },
      update: { type: 'boolean' },
    },
  })
  const { key = cloneKeyFile, update = false } = values
  const wanted = [...new Set(values.arch ?? all)].map(architectureOf)
  const sources = stampOf(inputs.split(' '))
  const architectures: Architecture[] = []
  for (const arch of wanted) {
    const before = await readFile(stampFile(arch), 'utf8').catch(() => '')
    if (!update || before !== (await stamp(sources, arch, key))) architectures.push(arch)
  }
  if (!architectures.length) return wanted.map(archiveOf)
  const { files } = await packageAgent(dist, values.key, console.error, {
    architectures,
    archivesOnly: update,
  })
  for (const arch of architectures) await writeFile(stampFile(arch), await stamp(sources, arch, key))
  return update ? wanted.map(archiveOf) : files
}

try {
  for (const file of await main()) console.log(path.relative(process.cwd(), file))
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 1
}
