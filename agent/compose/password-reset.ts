import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Cluster } from '../cluster-interface/cluster.ts'
import type { Services } from './services.ts'

/**
 * Resets the password of the user that the file `reset-password` names, for an admin who is locked out. Only the owner
 * of the data directory can create that file, or read the new password from `one-time-password`.
 */
export async function resetRequestedPassword(
  data: string,
  cluster: Cluster,
  users: Services['users'],
): Promise<void> {
  const request = join(data, 'reset-password')
  const result = join(data, 'one-time-password')
  await rm(result, { force: true })
  const name = await readFile(request, 'utf8').catch(() => undefined)
  if (name === undefined) return
  while (cluster.status().leader === null) await delay(200, undefined, { ref: false })
  // A request that fails must not take effect at some later restart.
  await rm(request)
  const { one_time_password } = await users.resetPassword({ kind: 'system' }, name.trim())
  await writeFile(result, `${one_time_password}\n`, { mode: 0o600 })
}
