// Writes tar and ar files that depend neither on the building computer's programs nor on its file modes.
import { createWriteStream } from 'node:fs'
import { readdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { Header, type HeaderData } from 'tar'

/** A fixed modification time makes the build reproducible. */
const mtime = new Date('1985-10-26T08:15:00Z')
const blockBytes = 512

/** The files of an archive, by their path with "/". Directories are implied. */
export type Files = ReadonlyMap<string, Buffer | { readonly link: string }>

/** Returns the sorted paths of the files below a directory, with "/" on every system. */
export async function filesBelow(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { withFileTypes: true, recursive: true })
  return entries
    .filter((entry) => entry.isFile())
    .map((entry) => path.relative(directory, path.join(entry.parentPath, entry.name)))
    .map((name) => name.replaceAll(path.sep, '/'))
    .sort()
}

/** Returns a file's mode from its name and content, because Windows and some shared disks have no modes. */
export function modeOf(name: string, content: Buffer): number {
  // The settings may hold a join token. The copy among the installed files is only the template.
  if (name.endsWith('agent.env') && !name.startsWith('usr/lib/')) return 0o600
  const start = content.toString('latin1', 0, 4)
  const isProgram = start === '\x7fELF' && !/\.(node|so)$/.test(name)
  return isProgram || start.startsWith('#!') ? 0o755 : 0o644
}

/** Creates a gzipped tar file in which root owns everything. Throws if a path is too long for the ustar format. */
export async function writeTar(file: string, files: Files): Promise<void> {
  await pipeline(tarBlocks(files), createGzip({ chunkSize: 1 << 20 }), createWriteStream(file))
}

function* tarBlocks(files: Files): Generator<Buffer> {
  const directories = new Set<string>()
  for (const [name, content] of files) {
    for (const { index } of name.matchAll(/\//g)) {
      const directory = name.slice(0, index + 1)
      if (!directories.has(directory)) yield tarHeader({ path: directory, type: 'Directory', mode: 0o755 })
      directories.add(directory)
    }
    if ('link' in content) {
      yield tarHeader({ path: name, type: 'SymbolicLink', mode: 0o777, linkpath: content.link })
      continue
    }
    yield tarHeader({ path: name, type: 'File', mode: modeOf(name, content), size: content.length })
    yield content
    yield Buffer.alloc((blockBytes - (content.length % blockBytes)) % blockBytes)
  }
  yield Buffer.alloc(2 * blockBytes)
}

function tarHeader(data: HeaderData): Buffer {
  const block = Buffer.alloc(blockBytes)
  const needsPax = new Header({ uid: 0, gid: 0, size: 0, mtime, ...data }).encode(block)
  if (needsPax) throw new Error(`Cannot pack ${data.path}: the path is too long, or is not ASCII.`)
  return block
}

/** One member's header of an `ar` archive: fixed columns, decimal, octal mode. */
export function arHeader(name: string, size: number): Buffer {
  if (name.length > 16) throw new Error(`Archive member name ${name} is longer than 16 characters.`)
  const columns = [name.padEnd(16), '0'.padEnd(12), '0'.padEnd(6), '0'.padEnd(6), '100644'.padEnd(8)]
  return Buffer.from(`${columns.join('')}${String(size).padEnd(10)}\`\n`, 'latin1')
}

/** Builds the `ar` archive of a Debian package without external tools, so that it works on any system. */
export async function writeAr(
  file: string,
  members: readonly { name: string; content: Buffer }[],
): Promise<void> {
  const parts: Uint8Array[] = [Buffer.from('!<arch>\n')]
  for (const { name, content } of members) {
    parts.push(arHeader(name, content.length), content)
    if (content.length % 2) parts.push(Buffer.from('\n'))
  }
  await writeFile(file, Buffer.concat(parts))
}
