// A change time (ctime) cannot be set, but scripts use it to find their newest checkpoint, as in Python's
// `max(files, key=os.path.getctime)`. Touching restored files in the order of their modification times restores its order.
import { lchown, lstat } from 'node:fs/promises'
import { extname } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { decodeName } from '../../../contract/trees/path.ts'
import { hasCode } from '../../store/disk.ts'
import { listTree } from '../../store/trees/walk.ts'

interface Item {
  readonly path: string
  readonly mtime_us: number
  /** Its position among the files of its kind, from the newest. */
  rank?: number
}

/** Scripts compare files of one kind, so a million images must not displace the checkpoints. */
const maxPerKind = 2000
const maxKinds = 32
/** Before Linux 6.13, file times advance only every few ms. This many files wait for that. */
const maxWaits = 500

/**
 * Gives the files and directories below `root` increasing change times, in the order of their modification times. Beyond
 * the newest 2,000 with the same extension, files only stay older than those. Call it after the last change of an owner
 * or mode, and while no task can change the directory.
 */
export async function orderChangeTimes(root: string, signal = new AbortController().signal): Promise<void> {
  const items = await newestOfEachKind(root, signal)
  const patient = new Set(items.toSorted((a, b) => (a.rank ?? 0) - (b.rank ?? 0)).slice(0, maxWaits))
  let last = { mtime_us: NaN, ctimeNs: 0n }
  for (const item of items.sort((a, b) => a.mtime_us - b.mtime_us)) {
    signal.throwIfAborted()
    const at = Buffer.concat([Buffer.from(`${root}/`), decodeName(item.path)])
    // A newer kernel gives the second try an exact time, because the first one's has been read.
    const tries = item.mtime_us === last.mtime_us ? 1 : patient.has(item) ? 20 : 2
    last = { mtime_us: item.mtime_us, ctimeNs: await touchAfter(at, last.ctimeNs, tries) }
  }
}

/** Returns the new change time in ns since 1970. */
async function touchAfter(at: Buffer, earlierNs: bigint, tries: number): Promise<bigint> {
  try {
    for (let done = 1; ; done++) {
      // This changes nothing else.
      await lchown(at, -1, -1)
      const { ctimeNs } = await lstat(at, { bigint: true })
      if (ctimeNs > earlierNs || done >= tries) return ctimeNs
      if (done > 1) await delay(1)
    }
  } catch (error) {
    // The task could not open such a path either.
    if (hasCode(error, 'ENAMETOOLONG', 'EACCES', 'EPERM')) return earlierNs
    throw error
  }
}

async function newestOfEachKind(root: string, signal: AbortSignal): Promise<Item[]> {
  const kinds = new Map<string, Item[]>()
  const trim = (items: Item[]) => items.sort((a, b) => b.mtime_us - a.mtime_us).splice(maxPerKind)
  for await (const { path, type, mtime_us } of listTree(root, { signal })) {
    const wanted = type === 'directory' ? '/' : extname(path).replace(/\d+/, '')
    const kind = kinds.has(wanted) || kinds.size < maxKinds ? wanted : ''
    const items = kinds.get(kind) ?? []
    kinds.set(kind, items)
    if (items.push({ path, mtime_us }) > 2 * maxPerKind) trim(items)
  }
  for (const items of kinds.values()) trim(items)
  return [...kinds.values()].flatMap((items) => items.map((item, rank) => ({ ...item, rank })))
}
