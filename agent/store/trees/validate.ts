import { setImmediate as immediate } from 'node:timers/promises'
import { parseJson } from '../../../contract/grammar/json.ts'
import { fieldErrors, limits, ProblemError } from '../../../contract/index.ts'
import { partsOf, UploadedEntry } from '../../../contract/trees/entry.ts'
import { comparePaths, decodeName, encodeName, nameOf, parentOf } from '../../../contract/trees/path.ts'
import { checkJsonSize } from '../../../contract/api/untrusted-json.ts'
import { blocksOf, linesIn } from './manifest.ts'

export interface Validated {
  readonly files: number
  readonly bytes: number
  /** Each blob that the tree refers to, with the least size that it must have. */
  readonly blobs: ReadonlyMap<string, number>
}

type Entry = ReturnType<typeof UploadedEntry.parse>

/** Checks a manifest that a client wrote. Throws ProblemError `invalid_request` or `too_large`. */
export async function validateManifest(chunks: AsyncIterable<Buffer>): Promise<Validated> {
  const tree = { files: 0, bytes: 0, blobs: new Map<string, number>() }
  const directories: string[] = []
  let count = 0
  let last = ''
  for await (const { lines } of blocksOf(chunks)) {
    for (const line of linesIn(lines)) {
      const entry = parseLine(line, ++count)
      while (directories.length && directories.at(-1) !== parentOf(entry.path)) directories.pop()
      const fault = faultOf(entry, last, directories)
      if (fault) throw invalid(count, fault)
      if (entry.type === 'directory') directories.push(entry.path)
      last = entry.path
      if (entry.type === 'file') tree.files++
      tree.bytes += entry.bytes
      for (const [blob, offset, length] of partsOf(entry))
        tree.blobs.set(blob, Math.max(tree.blobs.get(blob) ?? 0, offset + length))
    }
    if (count > limits.treeEntries || tree.blobs.size > limits.treeBlobs)
      throw new ProblemError(
        'too_large',
        `An upload can have at most ${limits.treeEntries} files and ${limits.treeBlobs} blobs.`,
        { hint: 'List data in .submarineignore, and give it to the task with --mount or --volume.' },
      )
    await immediate()
  }
  return tree
}

const invalid = (line: number, fault: string) =>
  new ProblemError('invalid_request', `Invalid manifest, line ${line}: ${fault}.`, {
    hint: 'Correct the manifest.',
  })

function parseLine(line: string, number: number): Entry {
  // Each part of a file is a list of three values.
  if (line.length > limits.bodyValues) checkJsonSize(line, 5 * limits.treeBlobs)
  const value = parseJson(line)
  if (value === undefined) throw invalid(number, 'expected a JSON object')
  const parsed = UploadedEntry.safeParse(value)
  if (parsed.success) return parsed.data
  const [error] = fieldErrors(parsed.error, [])
  throw invalid(number, `${error?.pointer.slice(0, 100)} ${error?.message}`)
}

function isName(text: string, mostBytes: number): boolean {
  if (/^[\w .+=,-]*$/.test(text)) return text.length <= mostBytes
  const bytes = decodeName(text)
  return bytes.length <= mostBytes && !bytes.includes(0) && encodeName(bytes) === text
}

function faultOf(entry: Entry, last: string, directories: readonly string[]): string | undefined {
  const { path, type, bytes, sha256, target, parts } = entry
  if (comparePaths(last, path) >= 0) return 'the paths are not in order'
  if (parentOf(path) !== (directories.at(-1) ?? '')) return 'the parent directory has no entry'
  if (directories.length >= limits.treeDepth) return `the path is more than ${limits.treeDepth} levels deep`
  if (!isName(nameOf(path), 255)) return 'the name is longer than 255 bytes or is not escaped correctly'
  if (
    (type === 'symlink') !== (target !== undefined && isName(target, 4095)) ||
    (type !== 'symlink' && target)
  )
    return 'expected a valid target for a symlink, and none for other types'
  if (type !== 'file') return bytes || sha256 || parts ? 'only a file can have content' : undefined
  if (sha256 === undefined) return 'a file needs a sha256'
  return partsOf(entry).reduce((sum, [, , length]) => sum + length, 0) === bytes
    ? undefined
    : 'the parts do not add up to the size'
}
