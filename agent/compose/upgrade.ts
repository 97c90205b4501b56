import { readFile } from 'node:fs/promises'
import { shippedFiles } from '../shipped-files.ts'
import { NodeUpgrade } from '../upgrade/node.ts'
import { agentVersion } from '../version.ts'
import type { AgentContext } from './context.ts'
import type { Core } from './cluster.ts'
import type { BlobStores } from './blob-stores.ts'

/** Absent where the agent runs from a checkout that packed nothing yet. */
export const releaseKey = readFile(shippedFiles.releaseKey, 'utf8').catch(() => undefined)

/** Other versions of the agent, in their turn; resolves when one is to take this one's place. */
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
