// The key with which a task reads the offline mirror. It is part of URLs that programs print, so it allows nothing else.
import { createHmac } from 'node:crypto'
import { sha256Of } from './seal.ts'

/** Every agent can derive the key from the token's digest, which is in the cluster state. */
export function mirrorKeyOfDigest(digest: string): string {
  const proof = createHmac('sha256', digest).update('mirror').digest('hex').slice(0, 32)
  return `sdc_mirror_${digest.slice(0, 16)}${proof}`
}

/** Returns the mirror key of the attempt that has this API token. The key does not reveal the token. */
export const mirrorKeyOf = (taskToken: string): string => mirrorKeyOfDigest(sha256Of(taskToken))

/** Masks the keys in a line of a log, whose readers must not get the private models of the task's owner. */
export const withoutMirrorKeys = (line: string): string => line.replace(/sdc_mirror_[0-9a-f]{48}/g, '***')
