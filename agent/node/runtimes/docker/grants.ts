import { lstat, realpath } from 'node:fs/promises'
import type { ContainerAsks } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { absent } from '../../host/files.ts'
import { StartFailure } from '../../attempt/runtime.ts'

/**
 * Throws StartFailure unless the granted devices are real character devices. A symlink or a block device would expose
 * more of the host than the policy allows.
 */
export async function checkGrants(asks: ContainerAsks): Promise<void> {
  for (const path of asks.devices ?? [])
    if (!(await its(path))?.isCharacterDevice())
      throw new StartFailure('grant_missing', message('start.device', { path }))
}

async function its(path: string) {
  if ((await realpath(path).catch(absent)) !== path) return undefined
  return lstat(path).catch(absent)
}
