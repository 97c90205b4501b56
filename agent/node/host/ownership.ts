import { execFile } from 'node:child_process'
import { chmod, lchown, opendir } from 'node:fs/promises'
import { promisify } from 'node:util'

// These use coreutils, which handles any bytes in names and paths longer than PATH_MAX, and follows no symlinks.
const run = promisify(execFile)

/** Makes a directory and its contents private to a UID. */
export async function giveTo(directory: string, uid: number): Promise<void> {
  const few = await fewFilesIn(directory)
  if (few) await Promise.all([directory, ...few].map((file) => lchown(file, uid, uid)))
  else await run('chown', ['-R', '-P', '-h', `+${uid}:+${uid}`, '--', directory])
  await chmod(directory, 0o700)
}

/** Lets any UID write to a directory, and adds `permissions` to its contents. It is for agents that cannot change owners. */
export async function openUp(directory: string, permissions: 'a+rX' | 'a+rwX'): Promise<void> {
  if (!(await isEmpty(directory))) await run('chmod', ['-R', permissions, '--', directory])
  await chmod(directory, 0o777)
}

/** Lets a UID add and remove files anywhere below a directory, but not write to the existing ones. */
export async function giveDirectoriesTo(directory: string, uid: number | 'everyone'): Promise<void> {
  const command = uid === 'everyone' ? ['chmod', 'a+rwx'] : ['chown', `+${uid}:+${uid}`]
  await run('find', [directory, '-type', 'd', '-exec', ...command, '{}', '+'])
}

/** Returns the paths in a small directory without subdirectories. Starting a program costs more than handling these. */
async function fewFilesIn(directory: string): Promise<Buffer[] | undefined> {
  const files: Buffer[] = []
  // Node supports this encoding here, but its types do not say so.
  for await (const entry of await opendir(directory, { encoding: 'buffer' as BufferEncoding })) {
    if (entry.isDirectory() || files.length === 16) return undefined
    files.push(Buffer.concat([Buffer.from(`${directory}/`), Buffer.from(entry.name)]))
  }
  return files
}

async function isEmpty(directory: string): Promise<boolean> {
  for await (const _ of await opendir(directory)) return false
  return true
}
