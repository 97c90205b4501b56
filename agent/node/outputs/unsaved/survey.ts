// Finds the files of an ended attempt that exist nowhere else. A file counts as stored only if a manifest proves it.
import { randomUUID } from 'node:crypto'
import { rename, unlink } from 'node:fs/promises'
import type { TreeEntry } from '../../../../contract/index.ts'
import { nameOf, parentOf } from '../../../../contract/trees/path.ts'
import type { FileTotals, StoredOutput } from '../../../state/state.ts'
import type { Blobs } from '../../../store/store.ts'
import { Directory } from '../../../store/trees/directory.ts'
import { Cursor, readManifest } from '../../../store/trees/manifest.ts'
import { isUnchanged } from '../../../store/trees/save.ts'
import { type Found, type Omitted, type Roots, walk } from '../../../store/trees/walk.ts'
import { ask } from '../../host/tool.ts'
import { absent, removeTree } from '../../host/files.ts'
import type { OutputSource } from '../output-source.ts'
import { measure, chargedBytes } from '../../host/disk/file-totals.ts'
import { timeLimited } from '../../../time/time-limit.ts'

/** The stored outputs of an attempt. */
export interface Proof {
  readonly blobs: Pick<Blobs, 'open'>
  readonly tree: StoredOutput | undefined
  /** The tree was saved after the last change. Otherwise, it proves only the files that are older than it. */
  readonly isFinal: boolean
}

/** Counts the files that are neither stored, nor part of the uploaded code, nor excluded by rule. It writes nothing. */
export async function countUnsaved(
  source: OutputSource,
  proof: Proof,
  signal: AbortSignal,
): Promise<FileTotals> {
  const totals = { files: 0, bytes: 0 }
  for await (const { unsaved = [] } of classify(source, proof, signal))
    for (const one of unsaved) {
      const { files, bytes } =
        'entry' in one
          ? {
              files: 1,
              bytes: chargedBytes(one.entry.bytes, Number(one.stats.blocks), Number(one.stats.nlink)),
            }
          : await measureAt(source.roots, one.path, signal)
      totals.files += files
      totals.bytes += bytes
    }
  return totals
}

/** Estimates the bytes that a save must read. A directory with many files counts in full, which is much faster to find. */
export async function estimateUnsaved(
  source: OutputSource,
  proof: Proof,
  signal: AbortSignal,
): Promise<number> {
  const bases = [...source.roots.values()].filter(({ path }) => !path).map(({ base }) => base)
  const outermost = bases.filter((base) => !bases.some((other) => base.startsWith(`${other}/`)))
  const counting = countUnsaved(source, proof, timeLimited(signal, 1000))
  return (await counting.catch(() => measure(outermost, signal))).bytes
}

/** Deletes everything that `countUnsaved` does not count. The directories that contain the roots must be the agent's. */
export async function deleteStored(source: OutputSource, proof: Proof, signal: AbortSignal): Promise<void> {
  for await (const { dispensable = [] } of classify(source, proof, signal))
    // A file that cannot be deleted stays with the unsaved ones.
    await Promise.allSettled(
      dispensable.map((one) => ('at' in one ? unlink(one.at) : deleteAt(source.roots, one.path))),
    )
  await deleteEmptyDirectories(source.roots, signal)
}

export async function deleteEmptyDirectories(roots: Roots, signal: AbortSignal): Promise<void> {
  const tests = ['-xdev', '-mindepth', '1', '-type', 'd', '-empty', '-delete']
  await Promise.allSettled(
    [...roots.values()].map(({ base }) => ask('find', [base, ...tests], 3_600_000, signal)),
  )
}

async function* classify({ roots, rules, baseline }: OutputSource, proof: Proof, signal: AbortSignal) {
  const stored = await Cursor.open(entriesOf(proof))
  const uploaded = await Cursor.open(baseline?.entries())
  const isDispensable = async (one: Found | Omitted) => {
    if (!('entry' in one)) return typeof one.why === 'object' ? !!one.why.isSpecial : one.why === 'skipped'
    const { path, type, bytes } = one.entry
    const saved = await seek(stored, path)
    const base = await seek(uploaded, path)
    if (!saved) return isUnchanged(one, base, baseline?.as_of)
    // A file that was linked into the store has a new mode and time.
    if (proof.isFinal) return !saved.outdated && saved.type === type && saved.bytes === bytes
    return isUnchanged(one, saved, proof.tree?.as_of)
  }
  try {
    for await (const batch of walk(roots, { skip: rules.skip, signal })) {
      const groups: { unsaved?: typeof batch; dispensable?: typeof batch } = {}
      for (const one of batch)
        if ('entry' in one ? one.entry.type !== 'directory' : one.why !== 'absent')
          (groups[(await isDispensable(one)) ? 'dispensable' : 'unsaved'] ??= []).push(one)
      yield groups
    }
  } finally {
    await Promise.all([stored.close(), uploaded.close()])
  }
}

async function* entriesOf({ blobs, tree }: Proof): AsyncGenerator<TreeEntry> {
  try {
    if (tree) yield* readManifest(blobs, tree)
  } catch {
    // A manifest that cannot be read proves nothing.
  }
}

async function seek(cursor: Cursor, path: string): Promise<TreeEntry | undefined> {
  while (cursor.isBefore(path)) await cursor.take(cursor.head?.path ?? '')
  return cursor.take(path)
}

/** Opens a directory, whose path starts with the name of a root. It follows no symlinks. */
export function openDirectory(roots: Roots, path: string): Promise<Directory> {
  const [name = '', ...rest] = path.split('/')
  const root = roots.get(name)
  return Directory.below({ base: root?.base ?? '', path: [root?.path, ...rest].join('/') })
}

/** Deletes a file or directory. The rename gives it a short path that no task controls, which rm(1) needs. */
export async function deleteAt(roots: Roots, path: string): Promise<void> {
  await using parent = await openDirectory(roots, parentOf(path))
  const trash = `${roots.get(path.split('/', 1)[0] ?? '')?.base}.${randomUUID()}`
  await rename(parent.at(nameOf(path)), trash).catch(absent)
  await removeTree(trash)
}

/** A path that cannot be examined counts as one file, so that it is never taken for empty. */
async function measureAt(roots: Roots, path: string, signal: AbortSignal): Promise<FileTotals> {
  await using directory = await openDirectory(roots, path).catch(() => undefined)
  if (!directory) return { files: 1, bytes: 0 }
  return await measure([`/proc/${process.pid}/fd/${directory.handle.fd}/`], signal)
}
