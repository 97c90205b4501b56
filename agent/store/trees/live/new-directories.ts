// A checkpoint often is a new directory of several files, and is useless until it has them all.
import { setTimeout as delay } from 'node:timers/promises'
import { parentOf } from '../../../../contract/trees/path.ts'
import type { Directory } from '../directory.ts'
import { type Found, walk } from '../walk.ts'
import { isCheckpointDirectory, kindOf } from './names.ts'

interface Timing {
  readonly stableMs: number
  readonly signal: AbortSignal
}

/** A checkpoint of 100 GiB takes many minutes to write. */
const checkpointFillMs = 3600_000
const maxWatchedEntries = 256
const pollMs = 50
const longestGapMs = 250

/** Whether a directory is so new that it is taken only as a whole. */
export const isNew = ({ entry, stats }: Found, fillMs = 0): boolean =>
  fillMs > 0 &&
  Date.now() - Number(stats.birthtimeMs) < (isCheckpointDirectory(entry.path) ? checkpointFillMs : fillMs)

/** Whether something in a directory has just changed, other than a log. */
export async function isBeingFilled(
  { entry, at, stats }: Found,
  { stableMs, signal }: Timing,
): Promise<boolean> {
  const isRecent = ({ ctimeMs }: Found['stats']) => Date.now() - Number(ctimeMs) < stableMs
  const isCheckpoint = isCheckpointDirectory(entry.path)
  const isLog = (path: string) => kindOf(path) === 'log' || (!isCheckpoint && kindOf(path) === 'table')
  if (isCheckpoint && isRecent(stats)) return true
  try {
    for await (const batch of walk(at, { signal }))
      if (batch.some((one) => 'stats' in one && isRecent(one.stats) && !isLog(one.entry.path))) return true
    return false
  } catch {
    return true
  }
}

/** Returns everything below a directory, but gives up or throws if that is too much to watch. */
async function contentsOf(directory: Directory, signal: AbortSignal): Promise<Found[] | undefined> {
  const all: Found[] = []
  for await (const batch of walk(directory.at('.'), { signal, maxEntries: maxWatchedEntries }))
    for (const one of batch) {
      if ('stats' in one) all.push(one)
      else if (one.why !== 'changed') return undefined
    }
  return all
}

const versionOf = ({ entry: { path, type, bytes, mtime_us } }: Found) =>
  type === 'directory' ? path : `${path}/${bytes}/${mtime_us}`

/**
 * Lists a directory, and returns undefined if it is incomplete or large. Otherwise returns a function that resolves to true
 * if nothing is added to the directory or written in it for `stableMs`. It may be deleted meanwhile.
 */
export async function prepareWatch(
  directory: Directory,
  { names, stats }: Found,
  timing: Timing,
): Promise<(() => Promise<boolean>) | undefined> {
  const seenAt = performance.now()
  const first = (await contentsOf(directory, timing.signal)) ?? []
  const children = first.filter(({ entry }) => !parentOf(entry.path))
  // A directory that changed after all of its entries is being deleted. File times are exact to a scheduler tick.
  const isIntact = children.some((one) => one.stats.ctimeMs + 10n >= stats.mtimeNs / 1_000_000n)
  if (!isIntact || children.length !== names?.length) return undefined
  return () => staysComplete(directory, new Set(first.map(versionOf)), seenAt, timing)
}

async function staysComplete(
  directory: Directory,
  known: ReadonlySet<string>,
  since: number,
  { stableMs, signal }: Timing,
) {
  let seenAt = since
  for (let count = known.size, until = seenAt + stableMs; count && seenAt < until;) {
    await delay(pollMs, undefined, { signal })
    const askedAt = performance.now()
    const now = await contentsOf(directory, signal)
    if (!now?.every((one) => known.has(versionOf(one)))) return false
    // Further files could have come and gone unseen.
    if (now.length < count && performance.now() - seenAt > longestGapMs) return false
    count = now.length
    seenAt = askedAt
  }
  return true
}
