import type { Dirent } from 'node:fs'
import { opendir, readlink, realpath, stat } from 'node:fs/promises'
import path from 'node:path'

export interface OutputFile {
  /** Below the folder, as it is kept. */
  readonly path: string
  /** On this host; a name may be any bytes. */
  readonly at: Buffer
}

export interface Walked {
  /** What is left out, for people. */
  readonly notes: string[]
  /** Links to other files of the folder: path of the link and of the file. */
  readonly links: { readonly path: string; readonly to: string }[]
}

/** How a container sees the folder. */
const seenAs = '/output/'
/** More of them are no pointers to a newest checkpoint. */
const mostLinks = 1000

/** Directory entries that are held in memory at a time, and notes that are kept. A task can create millions of each. */
const [entriesAtOnce, mostNotes] = [10_000, 10_000]

/** All regular files, folder by folder, in the order of their names unless a folder is very large. */
export async function* outputFiles(root: string, walked: Walked): AsyncGenerator<OutputFile> {
  const real = await realpath(root)
  yield* filesBelow({ path: '', at: Buffer.from(real) }, real, walked)
}

async function* filesBelow(folder: OutputFile, root: string, walked: Walked): AsyncGenerator<OutputFile> {
  const { notes } = walked
  for await (const entries of entriesOf(folder, notes)) {
    const inner: OutputFile[] = []
    for (const entry of entries.sort((a, b) => Buffer.compare(a.name, b.name))) {
      const one = below(folder, entry.name)
      if (entry.isDirectory()) inner.push(one)
      else if (entry.isFile()) yield one
      else if (!entry.isSymbolicLink()) notes.push(`${one.path} (not a regular file)`)
      else await noteLink(one, root, walked)
    }
    notes.length = Math.min(notes.length, mostNotes)
    for (const one of inner) yield* filesBelow(one, root, walked)
  }
}

async function* entriesOf({ path: name, at }: OutputFile, notes: string[]): AsyncGenerator<Dirent<Buffer>[]> {
  const entries: Dirent<Buffer>[] = []
  try {
    // Node supports this encoding here, but its types do not say so.
    for await (const entry of await opendir(at, { encoding: 'buffer' as BufferEncoding, bufferSize: 256 }))
      if (entries.push(entry as unknown as Dirent<Buffer>) === entriesAtOnce) yield entries.splice(0)
  } catch (error) {
    notes.push(`${name || '/output'} (${(error as Error).message})`)
  }
  yield entries
}

const below = (folder: OutputFile, name: Buffer): OutputFile => ({
  path: (folder.path && `${folder.path}/`) + spelled(name),
  at: Buffer.concat([folder.at, Buffer.from('/'), name]),
})

/** Programs find their newest checkpoint by a link to it: that is kept as the file. No link leads out of the folder. */
async function noteLink(
  { path: from, at }: OutputFile,
  root: string,
  { links, notes }: Walked,
): Promise<void> {
  const to = await fileBehind(at, root).catch(() => undefined)
  if (to !== undefined && links.length < mostLinks) links.push({ path: from, to })
  else notes.push(`${from} (symlink)`)
}

async function fileBehind(link: Buffer, root: string): Promise<string | undefined> {
  const target = await readlink(link)
  const inside = target.startsWith(seenAs) ? path.join(root, target.slice(seenAs.length)) : undefined
  const file = await realpath(inside ?? link)
  if (!file.startsWith(`${root}/`) || !(await stat(file)).isFile()) return undefined
  return file
    .slice(root.length + 1)
    .split('/')
    .map((name) => spelled(Buffer.from(name)))
    .join('/')
}

/**
 * A file's name as artifacts may have it: what is no text, a control character or a backslash is written as in an
 * address. Nobody's results are lost for their names.
 */
function spelled(name: Buffer): string {
  const text = name.toString()
  const isText = Buffer.from(text).equals(name)
  const odd = isText ? /[\u0000-\u001f\u007f\\]/g : /[^\u0020-\u005b\u005d-\u007e]/g
  const hex = (char: string) => `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`
  return (isText ? text : name.toString('latin1')).replace(odd, hex)
}
