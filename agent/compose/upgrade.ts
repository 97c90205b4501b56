import { readFile } from 'node:fs/promises'
import { shippedFiles } from '../daemon/shipped-files.ts'
import { NodeUpgrade } from '../upgrade/node.ts'
import { agentVersion } from '../daemon/version.ts'
import type { AgentContext } from './context.ts'
import type { Core } from './cluster.ts'
import type { BlobStores } from './blob-stores.ts'

/** The public key that verifies releases. Undefined in a source checkout that has never been packaged. */
export const releaseKey = readFile(shippedFiles.releaseKey, 'utf8').catch(() => undefined)

/** Starts upgrade handling. `replaced` resolves when the agent must restart as another version. */
export async function openUpgrade(
  { log, started, versions }: AgentContext,
  { cluster }: Core,
  { blobs }: BlobStores,
): Promise<{ replaced: Promise<void> }> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const key = await releaseKey
  started
    .add(
      new NodeUpgrade({ cluster, blobs, versions, key, version: agentVersion, restart: resolve, log }),
      (it) => it.stop(),
    )
    .start()
  return { replaced: promise }
}
