import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { allowsInfiniband, infinibandDirectory } from '../../../contract/cluster/policy.ts'
import { policyOf } from '../../state/settings/policy.ts'
import type { State } from '../../state/state.ts'
import { teamsOf } from '../../state/users/user-ids.ts'

/** Returns the node's RDMA devices, if the container policy allows them to this user. */
export async function infinibandDevices(state: State, owner: string): Promise<string[]> {
  if (!allowsInfiniband(policyOf(state), { name: owner, teams: teamsOf(state, owner) })) return []
  const entries = await readdir(infinibandDirectory, { withFileTypes: true }).catch(() => [])
  // The other devices (umad, issm) manage the fabric.
  return entries
    .filter((entry) => entry.isCharacterDevice() && /^(uverbs\d+|rdma_cm)$/.test(entry.name))
    .map(({ name }) => path.join(infinibandDirectory, name))
}

const capSysResource = 24n

/** Returns whether the host's services can raise a hard limit. If they cannot, a container with the limit fails to start. */
export async function canRaiseLimits(): Promise<boolean> {
  const status = await readFile('/proc/1/status', 'latin1').catch(() => '')
  const bounding = BigInt(`0x${/^CapBnd:\s*(\w+)/m.exec(status)?.[1] ?? '0'}`)
  return ((bounding >> capSysResource) & 1n) === 1n
}
