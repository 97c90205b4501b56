import { mkdir, readdir, rm } from 'node:fs/promises'
import path from 'node:path'
import { z } from 'zod'
import { Lane } from '../../../store/disk.ts'
import { ask } from '../tool.ts'
import { absent, readJson, removeTree, writeJson } from '../files.ts'
import { flush, Flushes } from '../flushes.ts'
import { bootId } from '../proc.ts'

const hourMs = 3_600_000
/** Caches are written to disk at this interval while tasks use them. */
const flushMs = 60_000
const entriesPerRemoval = 500
/** Each model and dataset in these directories is complete by itself, and costly to download. */
const collections = ['huggingface', 'huggingface/hub', 'huggingface/datasets', 'torch', 'torch/hub']

/** Files that have changed since `since`, in ms since the epoch, may not be on the disk yet. */
const Unflushed = z.object({ boot: z.string(), since: z.number() })

/** Returns the names of the caches in their directory. */
export const cachesIn = async (root: string): Promise<string[]> =>
  ((await readdir(root).catch(absent)) ?? []).filter((name) => name.includes('@'))

/**
 * Removes the parts of users' caches that a crash of the host may have damaged. Tools such as uv trust their caches, and
 * would install empty files.
 */
export class CacheRecovery {
  readonly #root: string
  /** It exists only while caches may have unwritten changes. */
  readonly #marker: string
  readonly #lane = new Lane()
  readonly #removed = new Map<string, string[]>()
  #since: number | undefined

  /** `root` is the directory of the caches. */
  constructor(root: string) {
    this.#root = root
    this.#marker = path.join(root, '.unflushed')
  }

  /** Repairs the caches if the host has crashed. The other methods wait for that. */
  recover(): Promise<void> {
    return this.#lane.run(async () => {
      const { data } = Unflushed.safeParse(await readJson(this.#marker))
      if (!data) return
      if (data.boot === bootId()) return void (this.#since = data.since)
      const hasCrashed = await new Flushes(path.dirname(this.#root)).hasCrashed(data.boot)
      for (const name of hasCrashed ? await cachesIn(this.#root) : [])
        this.#removed.set(name, await removeChanged(path.join(this.#root, name, 'data'), data.since))
      await this.#mark(Date.now())
    })
  }

  /** Must precede each use of a cache. Returns lines for the task's log, once. */
  async beginUse(name: string): Promise<string[]> {
    await this.#lane.run(async () => this.#since ?? this.#mark(Date.now()))
    const removed = this.#removed.get(name) ?? []
    this.#removed.delete(name)
    const names = removed.slice(0, 10).join(', ') + (removed.length > 10 ? ' and more' : '')
    const note = `The host crashed, so these parts of your cache may have been incomplete, and were deleted: ${names}.`
    return removed.length ? [note] : []
  }

  /** Writes the caches to disk if that is due. `isInUse` tells whether a task may write to any of them. */
  async flush(isInUse: () => boolean, signal: AbortSignal, restMs = flushMs): Promise<void> {
    const began = Date.now()
    const wasInUse = isInUse()
    if (this.#since === undefined || Math.abs(began - this.#since) < restMs) return
    await flush(this.#root, signal)
    await this.#lane.run(async () => {
      if (wasInUse || isInUse()) return this.#mark(began)
      await rm(this.#marker, { force: true })
      this.#since = undefined
    })
  }

  async #mark(since: number): Promise<void> {
    await mkdir(this.#root, { recursive: true, mode: 0o700 })
    await writeJson(this.#marker, { boot: bootId(), since })
    this.#since = since
  }
}

/** Removes whole entries, because a tool would not notice that one of its files is missing. No task may be running. */
async function removeChanged(data: string, since: number): Promise<string[]> {
  const names = await changedEntries(data, since)
  // All users wait for this, so the number of processes must not grow with each entry.
  for (let at = 0; at < names.length; at += entriesPerRemoval) {
    const some = names.slice(at, at + entriesPerRemoval).map((name) => path.join(data, name))
    await ask('rm', ['-rf', '--one-file-system', '--', ...some], hourMs).catch(async () => {
      for (const entry of some) await removeTree(entry)
    })
  }
  return names
}

/** Returns the entries that have newer files or cannot be read, or all of them if the search fails. */
async function changedEntries(data: string, since: number): Promise<string[]> {
  // File times lag the clock.
  const isChanged = ['-type', 'f', '-newerct', `@${Math.floor(since / 1000) - 1}`]
  const isClosed = ['-type', 'd', '!', '-readable', '-prune']
  const words = [
    data,
    '-mindepth',
    '1',
    '-xdev',
    '(',
    ...isChanged,
    '-o',
    ...isClosed,
    ')',
    '-printf',
    '%P\\0',
  ]
  const files = await ask('find', words, hourMs).then(
    (output) => output?.split('\0').slice(0, -1),
    () => readdir(data).catch(absent),
  )
  return [...new Set(files?.map(entryOf))].toSorted()
}

function entryOf(file: string): string {
  const parts = file.split('/')
  let depth = 1
  while (depth < parts.length && collections.includes(parts.slice(0, depth).join('/'))) depth++
  return parts.slice(0, depth).join('/')
}
