import { readFile } from 'node:fs/promises'
import { shippedFiles } from '../daemon/shipped-files.ts'
import { levelOf } from '../state/nodes/upgrade.ts'
import { formatAtLevel, raiseFormat } from '../store/data-directory/data-folder.ts'
import { NodeUpgrade } from '../upgrade/node.ts'
import { packOwnPackage } from '../upgrade/own-package.ts'
import { agentVersion } from '../daemon/version.ts'
import type { AgentContext } from './context.ts'
import type { Core } from './cluster.ts'
import type { BlobStores } from './blob-stores.ts'

/** The public key that verifies releases. Undefined in a source checkout that has never been packaged. */
export const releaseKey = readFile(shippedFiles.releaseKey, 'utf8').catch(() => undefined)

/** The package of the running agent, for hosts that join. */
export const ownPackage = {
  version: agentVersion,
  platform: `linux-${process.arch}`,
  pack: () => packOwnPackage(shippedFiles.packScript),
}

/** Starts upgrade handling. `replaced` resolves when the agent must restart as another version. */
export async function openUpgrade(
  { folder, log, started, versions }: AgentContext,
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
  // The package of the old version stays installed, and its commands for recovery open the data directory.
  let raising = Promise.resolve()
  let marked = 1
  const refuseOldVersions = () => {
    const format = formatAtLevel(levelOf(cluster.state()))
    if (format <= marked) return
    marked = format
    raising = raising
      .then(() => raiseFormat(folder, format))
      .catch((err: unknown) => log.warn({ err }, 'cannot mark the data directory'))
  }
  started.add(cluster.onApplied(refuseOldVersions), (stop) => {
    stop()
    return raising
  })
  return { replaced: promise }
}
