import type { TreeEntry } from '../../../../contract/index.ts'
import { decodeName } from '../../../../contract/trees/path.ts'
import type { State } from '../../../state/state.ts'
import { uidOf } from '../../../state/users/user-ids.ts'
import type { Blobs } from '../../../store/store.ts'
import { readManifest, type TreeRef } from '../../../store/trees/manifest.ts'
import type { Identity } from './as-user.ts'
import { groupsOf } from './groups.ts'
import type { HostFile } from './model-steps.ts'

const decoded = (text: string) => Buffer.from(decodeName(text)).toString()

export const hostFileOf = ({ path, bytes, mtime_us, target }: TreeEntry): HostFile => ({
  path: decoded(path),
  bytes,
  mtime_us,
  target: target && decoded(target),
})

/** Returns the files of a model on a host path, as they were registered. Throws like `readManifest`. */
export const registeredFiles = async (blobs: Pick<Blobs, 'open'>, tree: TreeRef): Promise<HostFile[]> =>
  (await Array.fromAsync(readManifest(blobs, tree))).filter(({ type }) => type === 'file').map(hostFileOf)

/** Returns a user's UID and groups on this host. */
export const identityOf = async (state: State, user: string): Promise<Identity> => ({
  uid: uidOf(state, user),
  groups: (await groupsOf(state, user)).groups,
})
