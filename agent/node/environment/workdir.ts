import { lstat, mkdir } from 'node:fs/promises'
import path from 'node:path'
import type { Launch } from '../attempt/runtime.ts'

/** Returns the absolute path of the working directory that the spec sets, as a container sees it. */
export const workdirOf = ({ workdir }: Launch): string | undefined =>
  workdir === undefined ? undefined : path.posix.resolve('/code', workdir)

export const unsavedWorkdirNote = (directory: string): string =>
  `The working directory is ${directory}. Files written there are not saved. Write results to $SUBMARINE_OUTPUT, or use --workdir /output.`

/**
 * Creates a working directory inside /code or /output, and returns its host path. Returns undefined for any other
 * directory. Call it only before the task starts: it stops at a symlink, but cannot see one that appears later.
 */
export async function createWorkdir(launch: Launch, directory: string): Promise<string | undefined> {
  const [, top, ...parts] = directory.split('/')
  const root = top === 'code' ? launch.codeFolder : top === 'output' ? launch.outputFolder : undefined
  if (root === undefined) return undefined
  let at = root
  for (const part of parts) {
    at = path.join(at, part)
    // If this fails, the runtime reports why it cannot enter the directory.
    await mkdir(at).catch(() => undefined)
    if (!(await lstat(at).catch(() => undefined))?.isDirectory()) break
  }
  return path.join(root, ...parts)
}
