import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

const stepBytes = 8 * 1024 ** 2
let receivedBytes = 0
let collect: NodeJS.GCFunction | undefined

/** Counts received bytes, and frees their buffers early. V8 alone lets a download grow the process by 100 MiB. */
export function freeBuffers(bytes: number): void {
  receivedBytes += Math.max(0, bytes)
  if (receivedBytes < stepBytes) return
  receivedBytes = 0
  if (!collect) setFlagsFromString('--expose-gc')
  collect ??= runInNewContext('globalThis.gc') as NodeJS.GCFunction | undefined
  collect?.({ type: 'minor' })
}
