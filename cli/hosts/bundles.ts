// Where the agent that is installed on hosts comes from.
import { spawn } from 'node:child_process'
import { createPublicKey } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import type { Client } from '../../contract/api/client.ts'
import {
  type Bundle,
  type Bundles,
  downloadBundle,
  findBundles,
  type Host,
  openBundles,
  platformOn,
  saveBundle,
} from '../../onboarding/index.ts'
import { UsageError } from '../failure.ts'
import { ProgressLine } from '../output/progress.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'
import { buildBundles } from './build-bundles.ts'

export interface BundleOptions {
  readonly bundle?: readonly string[]
  readonly key?: string
}

export interface BundleRequest extends BundleOptions {
  readonly hosts: readonly Host[]
  /** The cluster that the hosts join. Absent if they create one. */
  readonly client?: Client
}

type Architecture = 'x64' | 'arm64'

/** The root of the source tree, if this program runs from source. */
const source = path.resolve(import.meta.dirname, '../..')
const isSource = existsSync(path.join(source, 'resources/agent-package/package.ts'))
/** The unpacked or installed agent package, if this program is part of one. */
const ownPackage = path.dirname(import.meta.dirname)
const isPackaged = process.execPath === path.join(ownPackage, 'bin/node')

/**
 * Runs `work` with the agent packages for the hosts' architectures: those given with --bundle, or else the cluster's.
 * A new cluster gets this program's own agent, which a clone builds first.
 */
export async function withBundles<T>(
  terminal: Terminal,
  request: BundleRequest,
  work: (bundles: Bundles) => Promise<T>,
): Promise<T> {
  const { hosts, client, bundle, key } = request
  const given = bundle?.map((file) => path.resolve(terminal.cwd, file))
  if (given) return work(await verified(terminal, given, key))
  const platforms = await Promise.all(hosts.map(platformOn))
  // The checks report any other architecture.
  const wanted = (['x64', 'arm64'] as const).filter((name) => platforms.includes(`linux-${name}`))
  if (!client && isSource) return work(await verified(terminal, await buildBundles(terminal, wanted), key))
  const directory = await mkdtemp(path.join(tmpdir(), 'submarine-agent-'))
  try {
    const bundles: Bundle[] = []
    for (const name of wanted) {
      const file = path.join(directory, `submarine-agent-linux-${name}.tar.gz`)
      if (client) bundles.push(await download(terminal, client, name, file))
      else if (isPackaged && name === process.arch) bundles.push(await packOwn(terminal, name, file))
      else bundles.push(...(await verified(terminal, [await findArchive(terminal, name)], key)).values())
    }
    return await work(new Map(bundles.map((one) => [one.platform, one])))
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}

function download(terminal: Terminal, client: Client, name: Architecture, file: string): Promise<Bundle> {
  terminal.err(`Downloading the cluster's agent for linux-${name} …\n`)
  const progress = new ProgressLine(terminal, 'Downloading')
  return downloadBundle(client, `linux-${name}`, file, (bytes, total) =>
    progress.update(bytes, total),
  ).finally(() => progress.clear())
}

/** This program is already trusted with root, so its own files need no signature. */
async function packOwn(terminal: Terminal, name: Architecture, file: string): Promise<Bundle> {
  terminal.err(`Preparing the agent in ${plain(ownPackage)} …\n`)
  const packer = spawn('/bin/sh', [path.join(ownPackage, 'pack.sh')])
  const [saved, errors] = await Promise.all([
    saveBundle(packer.stdout, file),
    text(packer.stderr),
    once(packer, 'exit'),
  ])
  if (packer.exitCode === 0) return { ...saved, platform: `linux-${name}` }
  throw new UsageError(
    `Cannot use the agent in ${ownPackage}: ${errors.split('\n')[0]}`,
    'Unpack the archive again, or use --bundle FILE.',
  )
}

async function findArchive(terminal: Terminal, name: Architecture): Promise<string> {
  const file = (await findBundles([terminal.cwd])).get(`linux-${name}`)
  if (!file)
    throw new UsageError(
      `This CLI has no agent for linux-${name}.`,
      `Use --bundle submarine-agent-VERSION-linux-${name}.tar.gz, once for each architecture of the hosts.`,
    )
  terminal.err(`Using ${plain(file)}.\n`)
  return file
}

const verified = (terminal: Terminal, files: readonly string[], key: string | undefined): Promise<Bundles> =>
  openBundles(files, () => publicKey(terminal, key))

/** Returns the public key that verifies agent packages: the one given with --key, or else this program's release key. */
async function publicKey(terminal: Terminal, key: string | undefined): Promise<string> {
  const own = isSource
    ? path.join(source, 'dist/submarine-release.pub')
    : path.join(import.meta.dirname, 'release.pub')
  const file = key === undefined ? own : path.resolve(terminal.cwd, key)
  try {
    const pem = await readFile(file, 'utf8')
    return createPublicKey(pem).export({ type: 'spki', format: 'pem' }).toString()
  } catch (error) {
    const reason = (error as NodeJS.ErrnoException).code
    throw new UsageError(
      key === undefined
        ? 'This CLI has no public key to verify the agent package with.'
        : `Cannot read the public key ${file}: ${reason}.`,
      'Use --key submarine-release.pub, the public key that came with the package. For an SSH key, use -i.',
    )
  }
}
