import { createReadStream } from 'node:fs'
import { lstat, readdir, readlink, realpath } from 'node:fs/promises'
import path from 'node:path'
import { encodeName, isBelow } from '../../../contract/trees/path.ts'
import { tarEnd, tarHeader, tarPadding } from '../../../contract/trees/tar-writer.ts'
import { jsonForm } from './dockerfile.ts'
import { contextDirectory, type ContextPart } from './instructions.ts'
import { emptyDirectory } from './plan.ts'

export interface BuildContext {
  readonly parts: readonly ContextPart[]
  /** The directory with the user's files. */
  readonly code: string
  /** The directory with a file for each URL, named by its index in `parts`. */
  readonly downloads: string
}

/** Yields the tar archive for Docker's builder. It has the files that the last instruction of `dockerfile` may copy. */
export async function* contextArchive(
  dockerfile: string,
  { parts, code, downloads }: BuildContext,
): AsyncGenerator<Buffer> {
  const [, list = ''] = /\n(?:COPY|ADD)(?: --chown=\S+)? (\[[^\n]*)$/.exec(dockerfile) ?? []
  const sources = Map.groupBy(jsonForm(list)?.slice(0, -1) ?? [], (source) => /[\w-]+/.exec(source)?.[0])
  yield* textEntry('Dockerfile', dockerfile)
  yield tarHeader({ path: emptyDirectory, type: 'Directory', mode: 0o755, mtime: new Date() })
  for (const wanted of await neededPaths(code, sources.get(contextDirectory) ?? []))
    yield* entries(Buffer.from(code), contextDirectory, undefined, wanted)
  for (const [index, part] of parts.entries()) {
    const name = encodeName(part.path)
    if (!sources.has(name.split('/')[0])) continue
    if ('content' in part) yield* textEntry(name, part.content, part.mode)
    else if ('url' in part) yield* entries(Buffer.from(path.join(downloads, String(index))), name, part.mode)
    else yield* entries(Buffer.from(code), name, part.mode, path.join(name, encodeName(part.source)))
  }
  yield tarEnd
}

/** Returns the sources as paths of the archive. A wildcard, a variable or a symlink needs the whole context. */
async function neededPaths(code: string, sources: readonly string[]): Promise<string[]> {
  const paths = sources.map((source) => path.join(source.replace(/^"(.*)"$/, '$1'), '.'))
  for (const one of paths) {
    if (!/^[\w./-]+$/.test(one) || !isBelow(one, contextDirectory)) return [contextDirectory]
    const file = path.join(await realpath(code), path.relative(contextDirectory, one))
    if ((await realpath(file).catch(() => '')) !== file) return [contextDirectory]
  }
  return paths
}

function textEntry(name: string, text: string, mode = 0o644): Buffer[] {
  const size = Buffer.byteLength(text)
  return [
    tarHeader({ path: name, type: 'File', mode, size, mtime: new Date() }),
    Buffer.from(text),
    tarPadding(size),
  ]
}

/** Yields the entries at and below `wanted`. The walk starts at the top, so that it never follows a user's symlink. */
async function* entries(file: Buffer, name: string, mode?: number, wanted = name): AsyncGenerator<Buffer> {
  if (name !== wanted && !isBelow(name, wanted) && !isBelow(wanted, name)) return
  const stats = await lstat(file)
  // The top directory is private to the task's user.
  const own = name === contextDirectory ? 0o755 : stats.mode & 0o777
  const fields = { path: name, mode: mode ?? own, mtime: stats.mtime }
  if (stats.isSymbolicLink()) {
    yield tarHeader({ ...fields, type: 'SymbolicLink', linkpath: encodeName(await readlink(file, 'buffer')) })
  } else if (stats.isFile()) {
    yield tarHeader({ ...fields, type: 'File', size: stats.size })
    yield* createReadStream(file)
    yield tarPadding(stats.size)
  } else if (stats.isDirectory()) {
    yield tarHeader({ ...fields, type: 'Directory' })
    for (const child of await readdir(file, 'buffer'))
      yield* entries(
        Buffer.concat([file, Buffer.from('/'), child]),
        `${name}/${encodeName(child)}`,
        mode,
        wanted,
      )
  }
}
