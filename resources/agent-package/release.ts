import { createHash, sign } from 'node:crypto'
import { createReadStream, existsSync } from 'node:fs'
import { copyFile, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { pipeline } from 'node:stream/promises'
import { parseArgs } from 'node:util'
import { create } from 'tar'
import manifest from '../../package.json' with { type: 'json' }
import { stateLevel, upgradesFrom } from '../../agent/daemon/version.ts'
import { ReleaseManifest } from '../../contract/cluster/upgrade.ts'
import { type Architecture, architectures } from './architecture.ts'
import { root } from './code.ts'
import { packageAgent } from './package.ts'
import { signFile } from './signature.ts'

/** Installers of the console as electron-builder.yml names them. */
const installer = /^submarine-console_(?<version>[^_]+)_(?!\w+_portable\.)\w+\.(?:deb|exe|dmg)$/

export interface ReleaseOptions {
  readonly outDir: string
  readonly keyFile?: string | undefined
  readonly version?: string
  /** The default is this computer's architecture. */
  readonly architectures?: readonly Architecture[]
  readonly say?: (line: string) => void
}

/** Builds the signed release archive that upgrades a cluster to this version, and the signed checksums. Returns its path. */
export async function packageRelease(options: ReleaseOptions): Promise<string> {
  const { outDir, keyFile, version = manifest.version, say = console.log } = options
  const { packed, key } = await packageAgent(outDir, keyFile, say, { ...options, version })
  const sources = [
    ...packed.flatMap(({ platform, tar, deb }) => [
      { kind: 'agent' as const, platform, from: tar },
      ...(deb ? [{ kind: 'package' as const, platform, from: deb }] : []),
    ]),
    ...(await installersIn(path.join(outDir, 'desktop'), version, say)),
  ]
  const staging = path.join(outDir, 'release-staging')
  await rm(staging, { recursive: true, force: true })
  await mkdir(staging, { recursive: true })
  const files: ReleaseManifest['files'] = []
  for (const { kind, platform, from } of sources) {
    const name = path.basename(from)
    const content = await readFile(from)
    const sha256 = createHash('sha256').update(content).digest('hex')
    await copyFile(from, path.join(staging, name))
    files.push({ name, kind, platform, bytes: content.length, sha256 })
  }
  const about = { format: 1 as const, product: 'submarine-docker-cluster' as const, version }
  const text = `${JSON.stringify(ReleaseManifest.parse({ ...about, upgrades_from: upgradesFrom, state_level: stateLevel, files }), null, 2)}\n`
  await writeFile(path.join(staging, 'manifest.json'), text)
  await writeFile(
    path.join(staging, 'manifest.json.sig'),
    `${sign(null, Buffer.from(text), key).toString('base64')}\n`,
  )
  const file = path.join(outDir, `submarine-release-${version}.tar`)
  // The manifest and its signature come first, so that a reader can verify them before it extracts anything else.
  const names = ['manifest.json', 'manifest.json.sig', ...files.map(({ name }) => name)]
  await create(
    { file, cwd: staging, portable: true, noPax: true, mtime: new Date('1985-10-26T08:15:00Z') },
    names,
  )
  await rm(staging, { recursive: true })
  const published = [file, path.join(outDir, 'submarine-release.pub'), ...sources.map(({ from }) => from)]
  await signFile(await writeChecksums(outDir, published), key)
  return file
}

/** Writes SHA256SUMS for `sha256sum --check` in a directory of downloads, and returns its path. */
async function writeChecksums(outDir: string, files: readonly string[]): Promise<string> {
  const lines: string[] = []
  for (const file of files) {
    const digest = createHash('sha256')
    await pipeline(createReadStream(file), digest)
    lines.push(`${digest.digest('hex')}  ${path.basename(file)}\n`)
  }
  const sums = path.join(outDir, 'SHA256SUMS')
  await writeFile(sums, lines.join(''))
  return sums
}

/** Returns the desktop installers of this version. Others are skipped, or they would be offered under the wrong version. */
export async function installersIn(directory: string, version: string, log: (line: string) => void) {
  if (!existsSync(directory)) return []
  const found = (await readdir(directory)).sort().flatMap((name) => {
    const of = installer.exec(name)?.groups?.['version']
    return of === undefined ? [] : [{ name, of }]
  })
  for (const { name, of } of found)
    if (of !== version)
      log(`Skipping ${name}: expected version ${version}. Rebuild it with \`npm run package:console\`.`)
  return found
    .filter(({ of }) => of === version)
    .map(({ name }) => ({
      kind: 'desktop' as const,
      platform: platformOf(name),
      from: path.join(directory, name),
    }))
}

function platformOf(name: string): string {
  const system = name.endsWith('.exe') ? 'win' : name.endsWith('.dmg') ? 'mac' : 'linux'
  return `${system}-${/arm64|aarch64/.test(name) ? 'arm64' : 'x64'}`
}

if (import.meta.main) {
  const { values } = parseArgs({ options: { key: { type: 'string' } } })
  const file = await packageRelease({ outDir: path.join(root, 'dist'), keyFile: values.key, architectures })
  console.log(path.relative(process.cwd(), file))
}
