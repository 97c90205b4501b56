// `npm run package:console`: the desktop app as packages for its users, in dist/desktop. Needs no network where Electron's
// binary is (ELECTRON_OVERRIDE_DIST_PATH, or node_modules/electron/dist) and .deb or dir is asked for.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync } from 'node:fs'
import { copyFile, mkdir, readdir, rm } from 'node:fs/promises'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { findNode, findScript } from '../../cli/pinned-node.js'
import { buildDesktop } from '../../main/build.js'
import { findElectron } from '../../main/electron-binary.js'
import { architectures } from '../agent-package/architecture.ts'
import { bundleConsole, modules, root } from '../agent-package/code.ts'
import { packageAgent } from '../agent-package/package.ts'

export interface ConsolePackageOptions {
  /** As electron-builder names them: deb, dir, tar.gz, nsis, dmg … */
  readonly targets: readonly string[]
  readonly arch: 'x64' | 'arm64'
  /** Folder of an unpacked Electron for that architecture; without one electron-builder downloads it. */
  readonly electron?: string | undefined
  readonly outDir: string
  /** Compresses a .deb in seconds instead of minutes, for tests. */
  readonly isFast?: boolean
  /** The output of package:agent. The app installs these on other hosts, and runs the one for its own architecture. */
  readonly agents: readonly string[]
}

/** Paths of the packages, or of the folder for `dir`. */
export async function packageConsole(options: ConsolePackageOptions): Promise<string[]> {
  const { targets, arch, electron, agents, outDir } = options
  // Packages of another version would end up in the next release.
  await rm(outDir, { recursive: true, force: true })
  await buildDesktop()
  await bundleConsole(path.join(root, 'renderer/dist'))
  const system = systemOf(targets)
  await stageAgents(agents)
  const args = [
    `--${system}`,
    ...targets,
    `--${arch}`,
    '--publish',
    'never',
    '--config',
    'electron-builder.yml',
    `-c.directories.output=${outDir}`,
    // The name becomes the directory in /opt, where a space breaks the setuid sandbox (electron/electron#44414).
    ...(system === 'linux' ? ['-c.productName=submarine-console'] : []),
    ...(options.isFast ? ['-c.deb.compression=gz'] : []),
    ...(electron ? [`-c.electronDist=${electron}`] : []),
  ]
  const fpm = path.join(import.meta.dirname, 'fpm.js')
  const env = { ...process.env, ...(process.platform === 'linux' ? { CUSTOM_FPM_PATH: fpm } : {}) }
  const builder = spawn(findNode(), [findScript('electron-builder'), ...args], {
    cwd: root,
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const output: string[] = []
  for (const stream of [builder.stdout, builder.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => output.push(text))
  const [code] = (await once(builder, 'close')) as [number | null]
  if (code !== 0) throw new Error(`electron-builder exited with code ${code}:\n${output.join('')}`)
  const artifacts = await readdir(outDir)
  return artifacts
    .filter((name) => /\.(deb|gz|exe|dmg|zip)$|-unpacked$/.test(name))
    .map((name) => path.join(outDir, name))
}

export function systemOf(targets: readonly string[]): 'win' | 'mac' | 'linux' {
  if (targets.some((target) => ['nsis', 'portable'].includes(target))) return 'win'
  return targets.some((target) => ['dmg', 'zip'].includes(target)) ? 'mac' : 'linux'
}

/** Copies the agent packages to where electron-builder.yml expects them. */
async function stageAgents(agents: readonly string[]): Promise<void> {
  const directory = path.join(root, 'dist/desktop-agents')
  await rm(directory, { recursive: true, force: true })
  await mkdir(directory, { recursive: true })
  for (const file of agents) await copyFile(file, path.join(directory, path.basename(file)))
}

if (import.meta.main) {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      arch: { type: 'string', default: process.arch },
      key: { type: 'string' },
      agents: { type: 'string' },
    },
  })
  const arch = values.arch === 'arm64' ? 'arm64' : 'x64'
  // Without a local binary for this target, electron-builder downloads one.
  const binary = process.platform === 'linux' && arch === process.arch && findElectron(process.env, modules)
  const electron = binary && systemOf(positionals) === 'linux' ? path.dirname(binary) : undefined
  const built = values.agents
  const files = built
    ? globSync(['submarine-agent-*', 'submarine-release.pub'], { cwd: built }).map((name) =>
        path.join(built, name),
      )
    : (
        await packageAgent(path.join(root, 'dist'), values.key, console.log, {
          architectures,
          archivesOnly: true,
        })
      ).files
  if (!files.length) throw new Error(`No agent packages found in ${built}.`)
  const agents = files.filter((file) => !/\.deb(\.sig)?$/.test(file))
  const targets = positionals.length ? positionals : ['deb']
  const artifacts = await packageConsole({
    targets,
    arch,
    electron,
    agents,
    outDir: path.join(root, 'dist/desktop'),
  })
  for (const file of artifacts) console.log(path.relative(process.cwd(), file))
}
