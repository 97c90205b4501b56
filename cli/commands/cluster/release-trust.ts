// Moves a cluster to another release key. Each agent trusts only the key in its own package, so the change is an upgrade
// to the new publisher's package, which the old key signs. The cluster state holds no key, because an admin could forge it.
import { createPrivateKey, type KeyObject, sign, verify } from 'node:crypto'
import { Header } from 'tar'
import { UsageError } from '../../failure.ts'
import { readInputFile } from '../../input-file.ts'
import type { Terminal } from '../../terminal.ts'
import { publicKey } from './bundle.ts'

export interface TrustOptions {
  readonly trust?: string
  readonly oldKey?: string
}

const blockBytes = 512
/** The manifest and its signature are the first two files of a release, and are smaller than this. */
const headBytes = 300 << 10

/**
 * Returns the release with its manifest signed by the old key, or unchanged without the options. Throws UsageError
 * unless the key to trust has signed it.
 */
export async function approvedRelease(
  terminal: Pick<Terminal, 'cwd'>,
  release: Blob,
  { trust, oldKey }: TrustOptions,
): Promise<Blob> {
  if (trust === undefined && oldKey === undefined) return release
  if (trust === undefined || oldKey === undefined)
    throw new UsageError(
      '--trust and --old-key must be used together.',
      "A clone's key is .submarine/release-key.pem. Without the old key, install the release's agent as root on each node.",
    )
  const publisher = publicKey(await readInputFile(terminal, trust), trust)
  const signer = privateKey(await readInputFile(terminal, oldKey), oldKey)
  const head = Buffer.from(await release.slice(0, headBytes).arrayBuffer())
  const manifest = fileAt(head, 0, 'manifest.json')
  const signature = fileAt(head, manifest.next, 'manifest.json.sig')
  if (!verify(null, manifest.content, publisher, Buffer.from(signature.content.toString(), 'base64')))
    throw new UsageError(
      `The release is not signed with ${trust}, or was modified.`,
      'Do not install it. Download the release and its key again.',
    )
  // All signatures have the same length, so the rest of the tar file stays valid.
  signature.content.write(sign(null, manifest.content, signer).toString('base64'))
  return new Blob([head, release.slice(head.length)])
}

/** Returns a view of the file at an offset of a tar file, and the offset of the next one. */
function fileAt(tar: Buffer, offset: number, name: string): { content: Buffer; next: number } {
  const start = offset + blockBytes
  const { path, size = 0 } = start <= tar.length ? new Header(tar, offset) : new Header()
  if (path !== name)
    throw new UsageError(`Invalid release: ${name} not found.`, 'Use submarine-release-VERSION.tar.')
  return {
    content: tar.subarray(start, start + size),
    next: start + Math.ceil(size / blockBytes) * blockBytes,
  }
}

function privateKey(pem: Buffer, name: string): KeyObject {
  try {
    const key = createPrivateKey(pem)
    if (key.asymmetricKeyType === 'ed25519') return key
  } catch {
    // An unreadable key gets the same error as a key of another type.
  }
  throw new UsageError(
    `${name} is not an Ed25519 private key.`,
    'Use a PEM file that starts with -----BEGIN PRIVATE KEY-----.',
  )
}
