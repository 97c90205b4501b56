import { mkdir, readdir, rmdir, unlink } from 'node:fs/promises'
import path from 'node:path'
import { within } from '../deadline.ts'
import { ask } from '../tool.ts'

/**
 * The directory of the bind mounts that pin host paths. They show the users' data, so they must never be below a
 * directory that the agent or an uninstall deletes recursively. A reboot empties it.
 */
export const pinsRoot = '/run/submarine-mounts'

/** Unmounts and removes the pins in an attempt's directory, without deleting recursively. Throws if one stays. */
export async function unpin(directory: string): Promise<void> {
  const names = await readdir(directory).catch(() => undefined)
  if (!names) return
  for (const name of names) await removePin(path.join(directory, name))
  await rmdir(directory)
  await rmdir(path.dirname(directory)).catch(() => undefined)
}

/** Returns a free path for a pin in an attempt's directory, or undefined if the agent is not root and cannot mount. */
export async function newPin(directory: string, name: string): Promise<string | undefined> {
  if (process.getuid?.() !== 0) return undefined
  await mkdir(directory, { recursive: true, mode: 0o700 })
  // A start is repeated after an error or a restart of the agent.
  for (const old of await readdir(directory))
    if (old === name || old === `${name}.draft`) await removePin(path.join(directory, old))
  return path.join(directory, name)
}

async function removePin(pin: string): Promise<void> {
  // It is not mounted if the agent was killed in between. If it still is, the removal fails with EBUSY.
  await within(30_000, unmount(pin), 'umount').catch(() => undefined)
  await rmdir(pin).catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOTDIR' ? unlink(pin) : Promise.reject(error),
  )
}

async function unmount(pin: string): Promise<void> {
  // Unmounting a shared copy would also unmount the host's own submounts.
  await ask('mount', ['--no-canonicalize', '--make-rprivate', pin])
  await ask('umount', ['--no-canonicalize', '--internal-only', '--lazy', pin])
}
