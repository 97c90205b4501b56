// Copies a file that its program overwrites faster than it can be copied.
import { setTimeout as delay } from 'node:timers/promises'
import { releaseLease, takeLease } from '../../system-calls.ts'
import { type CaptureOptions, captureOpen, Changed } from '../capture.ts'
import { type Step, stepOf } from '../step-queue.ts'
import { entryOf, type Found } from '../walk.ts'
import { type OpenFile, tailOf } from './growing.ts'
import type { SyncHistory } from './history.ts'

export interface RewriteOptions extends CaptureOptions {
  readonly stableMs: number
  readonly history: SyncHistory
  /** No copy starts after this time, in ms of `performance.now()`. */
  readonly deadline: number
  /** Whether the file may be stored at its present size. */
  readonly admit: (found: Found) => boolean
}

const pollMs = 5
/** A program could finish a version and start the next one unseen in a longer time. */
const longestGapMs = 150
/** A program that opens its file several times for one version is caught in a longer pause. */
const pausesMs = [0, 100, 500]

/** Returns an open file with its present size and times. Throws Changed unless it is a regular file. */
export async function refreshed(open: OpenFile): Promise<OpenFile> {
  const stats = await open.file.stat({ bigint: true })
  const entry = entryOf(open.entry.path, stats)
  if (entry?.type !== 'file') throw new Changed()
  return { ...open, entry, stats }
}

/** A rename or a deletion changes only the change time, and leaves the content of an open file as it was. */
export async function isModified({ file, stats }: OpenFile): Promise<boolean> {
  const now = await file.stat({ bigint: true })
  return now.size !== stats.size || now.mtimeNs !== stats.mtimeNs
}

/**
 * Copies a file under a read lease. The kernel grants one only while no process has the file open for writing, and then
 * delays such an open(2), for at most 45 seconds (fs.lease-break-time). Throws like `capture`.
 */
export async function saveRewritten(open: OpenFile, options: RewriteOptions): Promise<Step> {
  let leasedAt: number | undefined
  const release = () => {
    releaseLease(open.file)
    if (leasedAt !== undefined) options.history.noteLease(performance.now() - leasedAt)
    leasedAt = undefined
  }
  for (const pauseMs of pausesMs)
    try {
      await waitForLease(open, pauseMs, options)
      leasedAt = performance.now()
      const version = await refreshed(open)
      if (!version.entry.bytes || !options.admit(version)) continue
      const afterCopy = () => confirmComplete(version, release, options)
      return stepOf(version.entry, await captureOpen(open.file, version, { ...options, afterCopy }))
    } catch (error) {
      if (!(error instanceof Changed)) throw error
    } finally {
      release()
    }
  throw new Changed()
}

async function waitForLease({ file }: OpenFile, pauseMs: number, { deadline, signal }: RewriteOptions) {
  for (; performance.now() < deadline; await delay(pollMs, undefined, { signal })) {
    const lease = Math.abs(Date.now() - (await file.stat()).ctimeMs) < pauseMs ? 'busy' : takeLease(file)
    if (lease === 'granted') return
    if (lease === 'unsupported') break
  }
  throw new Changed()
}

/** A closed file is incomplete if its program goes on to append to it. */
async function confirmComplete(
  version: OpenFile,
  release: () => void,
  { stableMs, signal }: RewriteOptions,
): Promise<void> {
  const { file, entry, stats } = version
  const tail = await tailOf(file, entry.bytes)
  let seenAt = performance.now()
  release()
  for (const until = seenAt + stableMs; seenAt < until; await delay(pollMs, undefined, { signal })) {
    const askedAt = performance.now()
    const { size, mtimeNs } = await file.stat({ bigint: true })
    const isChanged = size !== stats.size || mtimeNs !== stats.mtimeNs
    const isNewVersion = isChanged && (size < stats.size || (await tailOf(file, entry.bytes)) !== tail)
    if (isChanged && performance.now() - seenAt > longestGapMs) throw new Changed()
    if (isNewVersion) return
    if (size > stats.size) throw new Changed()
    seenAt = askedAt
  }
}
