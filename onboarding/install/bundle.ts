import { createHash, createPublicKey, verify } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { HostError } from '../host-error.ts'

/** The agent for one kind of machine, checked and ready to be sent. */
export interface Bundle {
  readonly file: string
  readonly version: string
  /** Such as `linux-x64`. */
  readonly platform: string
  readonly bytes: number
  readonly sha256: string
}

const named = /^submarine-agent-(\d[^/]*)-(linux-(?:x64|arm64))\.tar\.gz$/

/**
 * Opens `submarine-agent-VERSION-PLATFORM.tar.gz`, with its signature beside it (`FILE.sig`), which must be of one of
 * these keys (PEM). Throws HostError `bundle_unreadable` or `bundle_not_signed`.
 */
export async function openBundle(file: string, keys: readonly string[]): Promise<Bundle> {
  const [, version, platform] = named.exec(path.basename(file)) ?? []
  if (version === undefined || platform === undefined)
    throw new HostError(
      'bundle_unreadable',
      `${file} is not named as a bundle is: submarine-agent-VERSION-linux-x64.tar.gz`,
    )
  const [content, signature] = await Promise.all([read(file), read(`${file}.sig`)])
  const bytes = Buffer.from(signature.toString(), 'base64')
  if (!keys.some((key) => verify(null, content, createPublicKey(key), bytes)))
    throw new HostError('bundle_not_signed', `${file} is not what the holder of the release key signed`)
  const sha256 = createHash('sha256').update(content).digest('hex')
  return { file, version, platform, bytes: content.length, sha256 }
}

const read = (file: string): Promise<Buffer> =>
  readFile(file).catch((cause: NodeJS.ErrnoException) => {
    throw new HostError('bundle_unreadable', `cannot read ${file}: ${cause.code ?? cause.message}`, { cause })
  })

/** The newest bundles that lie in these folders, by platform. */
export async function findBundles(folders: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const found: { file: string; version: string; platform: string }[] = []
  for (const folder of folders)
    for (const name of await readdir(folder).catch(() => [])) {
      const [, version, platform] = named.exec(name) ?? []
      if (version && platform) found.push({ file: path.join(folder, name), version, platform })
    }
  const byAge = found.sort((a, b) => a.version.localeCompare(b.version, 'en', { numeric: true }))
  return new Map(byAge.map(({ platform, file }) => [platform, file]))
}
