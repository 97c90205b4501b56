import { createHash, verify } from 'node:crypto'
import { chmod, mkdir, open, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import type { Client } from '../../contract/api/client.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { compareVersions, ReleaseManifest } from '../../contract/cluster/upgrade.ts'

/** The installed app. */
export interface Installed {
  readonly version: string
  /** As releases name it, such as linux-x64. */
  readonly platform: string
  /** The AppImage that runs, if it is one: it is replaced in place. */
  readonly appImage: string | undefined
  /** The public release key (PEM), if the app was shipped with one. */
  readonly releaseKey: string | undefined
}

export type ReleaseFile = ReleaseManifest['files'][number]
export interface Offer {
  readonly version: string
  readonly file: ReleaseFile
}

/**
 * Returns the installer for the cluster's version, if that is newer than this app. Throws ProblemError unless the release is
 * signed with the key that shipped with the app.
 */
export async function findOffer(client: Client, installed: Installed): Promise<Offer | undefined> {
  const { version } = await client.call('version.get', {})
  if (compareVersions(version, installed.version) <= 0 || !installed.releaseKey) return undefined
  const textOf = async (file: string) =>
    (await client.raw('releases.file', { params: { release: version, file } })).text()
  let text: string
  try {
    text = await textOf('manifest.json')
  } catch (error) {
    // The agents were upgraded manually, so the cluster stores no release.
    if (error instanceof ProblemError && error.code === 'not_found') return undefined
    throw error
  }
  const signature = Buffer.from(await textOf('manifest.json.sig'), 'base64')
  if (!verify(null, Buffer.from(text), installed.releaseKey, signature)) throw notSigned()
  const manifest = ReleaseManifest.parse(JSON.parse(text))
  if (manifest.version !== version) throw notSigned()
  const ending = endingOf(installed)
  const file = manifest.files.find(
    ({ kind, platform, name }) =>
      kind === 'desktop' && platform === installed.platform && name.endsWith(ending),
  )
  return file && { version, file }
}

const notSigned = () =>
  new ProblemError('conflict', "The cluster's release is not signed with this app's release key.", {
    hint: 'Ask your admin where the installer comes from, then install it manually.',
  })

function endingOf({ platform, appImage }: Installed): string {
  if (platform.startsWith('win')) return '.exe'
  if (platform.startsWith('mac')) return '.dmg'
  return appImage ? '.AppImage' : '.deb'
}

export interface Fetched {
  readonly file: string
  /** The command that installs it. Undefined if it is already installed, or if opening the file installs it. */
  readonly command: string | undefined
}

/**
 * Downloads the installer into a directory, or over the running AppImage. The file gets its final name only after its size
 * and checksum are verified.
 */
export async function fetchOffer(
  client: Client,
  { version, file }: Offer,
  { appImage }: Pick<Installed, 'appImage'>,
  folder: string,
  signal: AbortSignal,
): Promise<Fetched> {
  const to = appImage ?? path.join(folder, file.name)
  await mkdir(path.dirname(to), { recursive: true })
  const part = `${to}.part`
  const params = { release: version, file: file.name }
  try {
    const { body } = await client.raw('releases.file', { params, signal })
    await save(body ?? new ReadableStream(), part, file)
    if (appImage) await chmod(part, 0o755)
    await rename(part, to)
  } catch (error) {
    await rm(part, { force: true })
    throw error
  }
  return { file: to, command: to.endsWith('.deb') ? `sudo apt install ${quoted(to)}` : undefined }
}

async function save(body: ReadableStream<Uint8Array>, to: string, { bytes, sha256, name }: ReleaseFile) {
  const hash = createHash('sha256')
  let written = 0
  const handle = await open(to, 'w', 0o644)
  try {
    for await (const chunk of body) {
      written += chunk.length
      if (written > bytes) break
      hash.update(chunk)
      await handle.writeFile(chunk)
    }
    await handle.sync()
  } finally {
    await handle.close()
  }
  if (written === bytes && hash.digest('hex') === sha256) return
  throw new ProblemError('conflict', `The download of ${name} does not match its signed checksum.`, {
    hint: 'Try again. If the error persists, a disk in the cluster may be faulty.',
  })
}

/** Quotes a path for a shell. The path is absolute, or apt would read it as a package name. */
const quoted = (file: string) => (/^[\w./-]+$/.test(file) ? file : `'${file.replaceAll("'", `'\\''`)}'`)
