// Chooses between an uploaded file and an earlier job's output with the same path. See docs/decisions/0098-resume.md.
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { TreeEntry } from '../../../contract/trees/entry.ts'
import { isBelow, nameOf, parentOf } from '../../../contract/trees/path.ts'
import { Cursor } from './manifest.ts'

/** The paths below /code that differ between an upload and outputs, by the side whose version is used. */
export type Clashes = Record<'upload' | 'outputs', string[]>

const maxClashes = 100_000
const source =
  /(\.(py[ix]?|ipynb|(ba|z)?sh|sbatch|slurm|r|jl|lua|m|pl|rb|[cm]?[jt]s|go|rs|java|scala|jar|sql|cc?|cpp|cuh?|h|hpp)|^Makefile)$/i
const settings =
  /\.(ya?ml|toml|cfg|conf|ini|gin|jsonnet)$|^[^/]*(conf|param|setting).*\.json$|^requirements.*\.txt$/i

/** Times cannot tell code from results, because a local test run writes a newer checkpoint. */
function isCode({ path, type, mode }: TreeEntry): boolean {
  if (type === 'directory') return false
  const name = nameOf(path)
  if (source.test(name)) return true
  if (/checkpoint|ckpt/i.test(parentOf(path))) return false
  // Some file systems mark all files as executable.
  const isProgram = type === 'file' && !!(mode & 0o100) && !/\.|checkpoint|ckpt|latest|last|best/i.test(name)
  return isProgram || settings.test(path)
}

/**
 * Compares an upload with a task's outputs, both in tree order. `digestOf` supplies the digests that the upload's entries
 * lack. Throws if there are more than 100,000 clashes.
 */
export async function findClashes(
  upload: AsyncIterable<TreeEntry>,
  outputs: AsyncIterable<TreeEntry>,
  digestOf?: (path: string) => Promise<string | undefined>,
): Promise<Clashes> {
  const clashes: Clashes = { upload: [], outputs: [] }
  await using cleanUp = new AsyncDisposableStack()
  const uploaded = cleanUp.adopt(await Cursor.open(upload), (cursor) => cursor.close())
  for await (const saved of outputs) {
    if (saved.path === 'code') continue
    // The code is the first root of a tree.
    if (!uploaded.head || !isBelow(saved.path, 'code')) break
    const path = saved.path.slice('code/'.length)
    while (uploaded.isBefore(path)) await uploaded.take(uploaded.head.path)
    const own = await uploaded.take(path)
    if (!own || isSame({ ...own, sha256: own.sha256 ?? (await digestOf?.(path)) }, saved)) continue
    let usesUpload = saved.type === 'deleted' || isCode(own)
    for (let inner; (inner = uploaded.head) && isBelow(inner.path, path); await uploaded.take(inner.path))
      usesUpload ||= isCode(inner)
    if (clashes[usesUpload ? 'upload' : 'outputs'].push(path) > maxClashes)
      throw new Error(
        `more than ${maxClashes} uploaded files differ from its outputs. Leave them out of the upload`,
      )
  }
  return clashes
}

function isSame(own: TreeEntry, saved: TreeEntry): boolean {
  if (own.type !== saved.type) return false
  if (own.type !== 'file') return own.target === saved.target
  return own.sha256 === saved.sha256 && !(isCode(own) && own.mode & ~saved.mode & 0o100)
}

/** Returns at most two warnings, which name the first clashes. */
export const clashNotes = (all: readonly Clashes[]): Message[] =>
  (['outputs', 'upload'] as const).flatMap((side) => {
    const paths = [...new Set(all.flatMap((one) => one[side]))].sort()
    const names = paths.slice(0, 10).map((path) => path.slice(0, 200).toWellFormed())
    return paths.length ? message(`resume.${side}_used`, { names, count: paths.length }) : []
  })
