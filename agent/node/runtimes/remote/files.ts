// Copies files to and from a helper. Paths have one Latin-1 character for each byte, so that every name survives.
import { createReadStream } from 'node:fs'
import fs from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { z } from 'zod'
import type { Space } from '../../../store/store.ts'
import { absent } from '../../host/files.ts'
import { parseUntrustedJson } from '../../../../contract/api/untrusted-json.ts'
import { HelperError, type Link, printable } from './link.ts'
import { isDiskLow } from '../../host/cache/fetch-tree.ts'

const Path = z
  .string()
  .max(4096)
  .regex(/^[^\0\u0100-\uffff]+$/)
const Entry = z.object({
  path: Path,
  type: z.enum(['file', 'directory', 'symlink']),
  mode: z.int().min(0).max(0o777),
  mtime: z.number(),
  bytes: z.int().min(0),
  /** Milliseconds since a file changed, or since a directory was created. */
  age: z.number(),
  target: Path.optional(),
})
type Entry = z.infer<typeof Entry>

const maxListingBytes = 32 * 1024 ** 2
const maxLineBytes = 64 * 1024
const saved = ['/code', '/output']
/** TensorBoard's event files have this in their name, and only grow. */
const events = 'tfevents'
const parallel = 16

export const latin1 = (text: string): string => Buffer.from(text).toString('latin1')
const at = (root: string, path: string) => Buffer.from(latin1(root) + path, 'latin1')

async function entryOf(root: string, path: string): Promise<Entry> {
  const stats = await fs.lstat(at(root, path))
  const entry = { path, mode: stats.mode & 0o777, mtime: stats.mtimeMs, bytes: 0, age: 0 }
  if (stats.isFile()) return { ...entry, type: 'file', bytes: stats.size }
  if (stats.isDirectory()) return { ...entry, type: 'directory' }
  return { ...entry, type: 'symlink', target: await fs.readlink(at(root, path), 'latin1') }
}

const childrenOf = async (root: string, path: string) =>
  (await fs.readdir(at(root, path), 'latin1')).map((name) => `${path}/${name}`)

/** Throws the first error, but only when no call is in progress. */
async function inParallel<T>(items: readonly T[], work: (item: T, lane: number) => Promise<void>) {
  const queue = items.values()
  const lanes = Array.from({ length: parallel }, async (_, lane) => {
    for (const item of queue) await work(item, lane)
  })
  await Promise.allSettled(lanes)
  await Promise.all(lanes)
}

/** Copies a file or directory to the task. It never follows a symlink. `onFile` gets each size beforehand. */
export async function push(link: Link, source: string, target: string, onFile?: (bytes: number) => void) {
  for (let level = ['']; level.length;) {
    const below: string[][] = []
    await inParallel(level, async (path) => {
      const entry = await entryOf(source, path)
      onFile?.(entry.bytes)
      const body = entry.bytes ? createReadStream(at(source, path)) : undefined
      await link.send('put', { ...entry, path: latin1(target) + path }, body).finally(() => body?.destroy())
      if (entry.type === 'directory') below.push(await childrenOf(source, path))
    })
    level = below.flat()
  }
}

export interface PullOptions {
  /** The attempt's directory. Nothing else may write to its `code` and `output` meanwhile. */
  readonly root: string
  readonly space: Pick<Space, 'check'>
  /** The limit of the total size of the files. */
  readonly maxBytes: number
  /** Files that changed within so many ms are left for later, with their directory if it is newer than `fillMs`. */
  readonly stableMs?: number | undefined
  readonly fillMs?: number | undefined
  readonly onlyEvents?: boolean
  /** Throws ProblemError `disk_low` instead of leaving out a file that does not fit. */
  readonly needsSpace?: boolean
}

/** Makes the local /code and /output equal to the task's. Returns notes about the files that were left out. */
export async function pull(link: Link, options: PullOptions): Promise<string[]> {
  const { root, space, onlyEvents } = options
  const { entries, complete } = await readListing(await link.read('list', onlyEvents ? { only: events } : {}))
  const notes = complete ? [] : [`Not saved: the files after the first ${entries.size}`]
  const skip = (path: string) => (error: NodeJS.ErrnoException) => {
    if (!link.isOpen || (options.needsSpace && isDiskLow(error))) throw error
    const cause = error.syscall ? error.code : error.message
    if (notes.length < 10) notes.push(`Not saved: ${printable(at('', path).toString())} (${cause})`)
  }
  // Only directories that are known to be real are written to, so no path leads through a symlink.
  const directories = new Set(saved)
  const isDue = dueIn(entries, options)
  const files: Entry[] = []
  for (const entry of entries.values())
    if (!directories.has(dirname(entry.path)) || !isDue(entry)) continue
    else if (entry.type !== 'directory') files.push(entry)
    else await makeDirectory(entry, options).then(() => directories.add(entry.path), skip(entry.path))
  if (complete && !onlyEvents)
    for (const directory of directories)
      for (const path of await childrenOf(root, directory))
        if (!entries.has(path)) await fs.rm(at(root, path), { recursive: true })
  let left = options.maxBytes
  const copy = async (entry: Entry, lane: number) => {
    if (entry.bytes > left) throw new Error('over the storage quota')
    left -= entry.bytes
    const local = await entryOf(root, entry.path).catch(absent)
    if (local && isSame(local, entry)) return
    space.check(1.25, entry.bytes)
    const draft = join(root, `incoming-${lane}`)
    await fs.rm(draft, { force: true })
    await download(link, entry, local, draft, options)
  }
  await inParallel(files, (entry, lane) => copy(entry, lane).catch(skip(entry.path)))
  return notes
}

/** Like `pull`, but tries three times, `waitMs` apart. The last copy has no later sync to make up for a failed read. */
export async function pullWithRetries(link: Link, options: PullOptions, waitMs = 2000): Promise<string[]> {
  for (let tries = 1; ; tries++) {
    const notes = await pull(link, options)
    if (!notes.length || tries === 3) return notes
    await delay(waitMs)
  }
}

/** Parses one entry per line, so that a huge listing cannot block the agent. The last word says if it is complete. */
async function readListing(body: Readable) {
  const entries = new Map<string, Entry>()
  let rest = ''
  let bytes = 0
  for await (const text of body.setEncoding('utf8') as AsyncIterable<string>) {
    const lines = (rest + text).split('\n')
    rest = lines.pop() ?? ''
    if ((bytes += text.length) > maxListingBytes || rest.length > maxLineBytes)
      throw new HelperError("the helper's listing is too large")
    for (const line of lines) {
      const entry = Entry.safeParse(parseUntrustedJson(line)).data
      const isInside = entry && /^\/(code|output)\//.test(entry.path) && !/\/\.{0,2}(\/|$)/.test(entry.path)
      if (!isInside || entries.has(entry.path)) throw new HelperError('the helper listed an invalid file')
      entries.set(entry.path, entry)
    }
  }
  if (rest !== 'complete' && rest !== 'truncated') throw new HelperError("the helper's listing has no end")
  return { entries, complete: rest === 'complete' }
}

const isEventFile = ({ type, path }: Entry) => type === 'file' && path.includes(events, path.lastIndexOf('/'))

/** A checkpoint often is a new directory of several files, and is useless until it has them all. */
function dueIn(entries: Map<string, Entry>, { stableMs, fillMs = 0, onlyEvents }: PullOptions) {
  const isChanging = (one: Entry) =>
    !!stableMs && one.type === 'file' && one.age < stableMs && !isEventFile(one)
  const marked = new Set<string>()
  for (const entry of entries.values().filter(onlyEvents ? isEventFile : isChanging))
    for (let { path } = entry; entries.has(path) && !marked.has(path); path = dirname(path)) marked.add(path)
  return ({ path, type, age }: Entry) =>
    onlyEvents ? marked.has(path) : !marked.has(path) || (type === 'directory' && age >= fillMs)
}

const isSame = (a: Entry, b: Entry) =>
  a.type === b.type &&
  a.target === b.target &&
  a.bytes === b.bytes &&
  a.mode === b.mode &&
  Math.abs(a.mtime - b.mtime) < 0.01

async function makeDirectory({ path, mode }: Entry, { root, space }: PullOptions): Promise<void> {
  if ((await fs.lstat(at(root, path)).catch(absent))?.isDirectory()) return
  space.check(1.25)
  await fs.rm(at(root, path), { force: true })
  await fs.mkdir(at(root, path))
  await fs.chmod(at(root, path), mode | 0o700)
}

async function download(
  link: Link,
  entry: Entry,
  local: Entry | undefined,
  draft: string,
  { root, space }: PullOptions,
): Promise<void> {
  const { path, bytes: end, mtime } = entry
  const start = isEventFile(entry) && local?.type === 'file' && local.bytes < end ? local.bytes : 0
  const file = start ? at(root, path) : draft
  const content = async function* () {
    let size = start
    const body = await link.read('get', { path, start, end, ...(!isEventFile(entry) && { mtime }) })
    for await (const chunk of body as AsyncIterable<Buffer>) {
      if ((size += chunk.length) > end) break
      space.check(1.25)
      yield chunk
    }
    if (size !== end) throw new Error('changed while it was read')
  }
  if (entry.type === 'symlink') await fs.symlink(at('', entry.target ?? ''), file)
  else {
    await fs.writeFile(file, content(), { flag: start ? 'a' : 'wx' })
    await fs.chmod(file, entry.mode | 0o400)
  }
  await fs.lutimes(file, mtime / 1000, mtime / 1000)
  if (local?.type === 'directory') await fs.rm(at(root, path), { recursive: true })
  await fs.rename(file, at(root, path))
}
