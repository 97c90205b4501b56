import { access, constants, open, realpath } from 'node:fs/promises'
import path from 'node:path'
import { ask } from '../host/tool.ts'

/**
 * Returns the host's executable file of this name for mounting in a container, or undefined. A wrapper cannot run there,
 * so the shims of pyenv, asdf and mise are resolved, and other wrappers are skipped.
 */
export async function findBinary(
  name: string,
  searchPath = process.env['PATH'] ?? '',
): Promise<string | undefined> {
  for (const directory of searchPath.split(':').filter((one) => path.isAbsolute(one))) {
    // Most directories lack the program, and a shim fails if the selected version lacks it.
    const found = await resolve(name, path.join(directory, name)).catch(() => undefined)
    if (found) return found
  }
  return undefined
}

async function resolve(name: string, link: string, mayBeShim = true): Promise<string | undefined> {
  const file = await realpath(link)
  await access(file, constants.X_OK)
  await using handle = await open(file)
  const start = (await handle.read(Buffer.alloc(4096))).buffer.toString()
  // mise and snap link every program to their own binary.
  const launcher = /\/(mise|snap)$/.exec(file)?.[1]
  if (start.startsWith('\x7fELF') && !launcher) return file
  const manager = launcher === 'mise' ? file : /^exec "?([^"\n]+?)"? exec /m.exec(start)?.[1]
  const target = mayBeShim && manager && (await ask(manager, ['which', name]))
  return target ? resolve(name, target.trim(), false) : undefined
}
