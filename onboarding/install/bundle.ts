import { createHash, createPublicKey, verify } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { message } from '../../contract/messages/hosts.ts'
import { HostError } from '../../client/host-error.ts'

/** A verified agent archive for one platform. */
export interface Bundle {
  readonly file: string
  /** Such as `linux-x64`. */
  readonly platform: string
  readonly bytes: number
  readonly sha256: string
}

/** Verified bundles by platform. */
export type Bundles = ReadonlyMap<string, Bundle>

const named = /^submarine-agent-(\d[^/]*)-(linux-(?:x64|arm64))\.tar\.gz$/

/** Opens the bundles, and verifies each with the public key (PEM) that `keyOf` returns for it. Throws as `openBundle` does. */
export async function openBundles(
  files: Iterable<string>,
  keyOf: (file: string) => Promise<string>,
): Promise<Bundles> {
  const bundles = await Promise.all([...files].map(async (file) => openBundle(file, await keyOf(file))))
  return new Map(bundles.map((bundle) => [bundle.platform, bundle]))
}

/**
 * Opens `submarine-agent-VERSION-PLATFORM.tar.gz` and verifies its signature (`FILE.sig`) against a public key (PEM).
 * Throws HostError `bundle_unreadable` or `bundle_not_signed`.
 */
async function openBundle(file: string, key: string): Promise<Bundle> {
  const platform = named.exec(path.basename(file))?.[2]
  if (platform === undefined) throw new HostError('bundle_unreadable', message('bundle.badName', { file }))
  const [content, signature] = await Promise.all([read(file), read(`${file}.sig`)])
  const bytes = Buffer.from(signature.toString(), 'base64')
  if (!verify(null, content, createPublicKey(key), bytes))
    throw new HostError('bundle_not_signed', message('bundle.badSignature', { file }))
  const sha256 = createHash('sha256').update(content).digest('hex')
  return { file, platform, bytes: content.length, sha256 }
}

const read = (file: string): Promise<Buffer> =>
  readFile(file).catch((cause: NodeJS.ErrnoException) => {
    throw new HostError(
      'bundle_unreadable',
      message('bundle.unreadable', { file, reason: cause.code ?? cause.message }),
      { cause },
    )
  })

/** Returns the path of the newest bundle for each platform in these directories. */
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
