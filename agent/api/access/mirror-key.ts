import { timingSafeEqual } from 'node:crypto'
import { type Actor, holdsResources } from '../../../contract/index.ts'
import { mirrorKeyOfDigest } from '../../pki/crypto/mirror-key.ts'
import type { State } from '../../state/state.ts'

/** The group is the start of the digest of the task's token. */
const keyPattern = /^sdc_mirror_([0-9a-f]{16})[0-9a-f]{32}$/

/** Whether `text` has the form of a mirror key, which no token has. */
export const isMirrorKey = (text: string): boolean => keyPattern.test(text)

/** Returns the actor of the running attempt that has this key. */
export function readMirrorKey({ tasks }: State, key: string): Actor | undefined {
  const start = keyPattern.exec(key)?.[1]
  if (!start) return undefined
  const task = tasks.find(
    ({ state, token_sha256: digest }) =>
      !!digest?.startsWith(start) &&
      holdsResources(state) &&
      timingSafeEqual(Buffer.from(mirrorKeyOfDigest(digest)), Buffer.from(key)),
  )
  return task && { kind: 'task', task: task.id, workload: task.workload, attempt: task.attempt }
}
