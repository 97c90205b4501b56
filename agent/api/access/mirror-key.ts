// The key with which a task reads the offline mirror. It is part of URLs that programs print, so it allows nothing else.
import { createHmac, timingSafeEqual } from 'node:crypto'
import { type Actor, holdsResources } from '../../../contract/index.ts'
import { sha256Of } from '../../pki/crypto/seal.ts'
import type { State } from '../../state/state.ts'

/** The first group finds the task, and the second proves the key. The prefix has the key masked like a token. */
const keyPattern = /^sdc_mirror_([0-9a-f]{16})([0-9a-f]{32})$/

/** Every agent can derive the key from the token's digest, which is in the cluster state. */
const proofOf = (digest: string): string =>
  createHmac('sha256', digest).update('mirror').digest('hex').slice(0, 32)

/** Returns the mirror key of the attempt that has this API token. The key does not reveal the token. */
export function mirrorKeyOf(taskToken: string): string {
  const digest = sha256Of(taskToken)
  return `sdc_mirror_${digest.slice(0, 16)}${proofOf(digest)}`
}

/** Whether `text` has the form of a mirror key, which no token has. */
export const isMirrorKey = (text: string): boolean => keyPattern.test(text)

/** Returns the actor of the running attempt that has this key. */
export function readMirrorKey({ tasks }: State, key: string): Actor | undefined {
  const [, start, proof] = keyPattern.exec(key) ?? []
  if (!start || !proof) return undefined
  const task = tasks.find(
    ({ state, token_sha256: digest }) =>
      !!digest?.startsWith(start) &&
      holdsResources(state) &&
      timingSafeEqual(Buffer.from(proofOf(digest)), Buffer.from(proof)),
  )
  return task && { kind: 'task', task: task.id, workload: task.workload, attempt: task.attempt }
}
