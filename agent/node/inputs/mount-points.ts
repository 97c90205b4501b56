import { lstat, mkdir, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { absent, removeTree } from '../host/files.ts'
import type { Launch } from '../attempt/runtime.ts'

export type MountPoint = 'directory' | 'file' | { readonly linkTo: string }

/**
 * Creates the mount point for a target below /code or /output, and returns false for any other target. A symlink or
 * a file of the wrong type on the way is replaced, so that uploaded or restored files cannot redirect the mount.
 * Call it only before the task starts, while nothing else can change these directories.
 */
export async function makeMountPoint(
  { codeFolder, outputFolder }: Pick<Launch, 'codeFolder' | 'outputFolder'>,
  target: string,
  kind: MountPoint,
): Promise<boolean> {
  const [, top, ...parts] = target.split('/')
  const last = parts.pop()
  if (last === undefined || (top !== 'code' && top !== 'output')) return false
  let at = top === 'code' ? codeFolder : outputFolder
  for (const part of parts) await replace((at = path.join(at, part)), 'directory')
  await replace(path.join(at, last), kind)
  return true
}

async function replace(at: string, kind: MountPoint): Promise<void> {
  const stats = await lstat(at).catch(absent)
  if ((kind === 'directory' && stats?.isDirectory()) || (kind === 'file' && stats?.isFile())) return
  if (stats) await removeTree(at)
  if (kind === 'directory') await mkdir(at)
  else if (kind === 'file') await writeFile(at, '', { flag: 'wx' })
  else await symlink(kind.linkTo, at)
}
