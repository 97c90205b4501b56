import { createHash, createPublicKey, generateKeyPairSync, sign } from 'node:crypto'
import { stateLevel } from '../../daemon/version.ts'
import { tarOf } from './image-archives.ts'

const { privateKey } = generateKeyPairSync('ed25519')
/** The public key (PEM) that test agents trust. */
export const releaseKey = createPublicKey(privateKey).export({ type: 'spki', format: 'pem' }).toString()

export interface MadeRelease {
  readonly version?: string
  readonly upgrades_from?: string
  readonly state_level?: number
  /** Content of the files, by name; one of them is the agent for x64. */
  readonly files?: Readonly<Record<string, string>>
  /** Signs with this key instead of the trusted one. */
  readonly key?: typeof privateKey
  /** Files that are modified after signing. */
  readonly changed?: Readonly<Record<string, string>>
}

/** A release bundle as `package:release` makes it, with small files. */
export function releaseBundle(options: MadeRelease = {}): Buffer {
  const {
    version = '9.0.0',
    upgrades_from = '0.0.0',
    state_level = stateLevel,
    key = privateKey,
    changed = {},
  } = options
  const { files = { 'agent-x64.tar.gz': 'agent' } } = options
  const entries = Object.entries(files).map(([name, content]) => ({
    name,
    kind: name.startsWith('agent') ? 'agent' : 'desktop',
    platform: 'linux-x64',
    bytes: content.length,
    sha256: createHash('sha256').update(content).digest('hex'),
  }))
  const product = 'submarine-docker-cluster'
  const manifest = JSON.stringify({ format: 1, product, version, upgrades_from, state_level, files: entries })
  const signature = sign(null, Buffer.from(manifest), key).toString('base64')
  return tarOf({ 'manifest.json': manifest, 'manifest.json.sig': signature, ...files, ...changed })
}
