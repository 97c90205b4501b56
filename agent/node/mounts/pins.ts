import { readdir, rmdir, unlink } from 'node:fs/promises'
import path from 'node:path'
import { within } from '../deadline.ts'
import { ask } from '../detect/tool.ts'

/**
 * The directory of the bind mounts that pin host paths. They show the users' data, so they must never be below a
 * directory that the agent or an uninstall deletes recursively. A reboot empties it.
 */
export const pinsRoot = '/run/submarine-mounts'

/** Unmounts and removes the pins in an attempt's directory, without deleting recursively. Throws if one stays. */
export async function unpin(directory: string): Promise<void> {
  const names = await readdir(directory).catch(() => undefined)
  if (!names) return
  for (const pin of names.map((name) => path.join(directory, name))) {
    // It is not mounted if the agent was killed in between. If it still is, the removal fails with EBUSY.
    await within(30_000, unmount(pin), 'umount').catch(() => undefined)
    await rmdir(pin).catch(() => unlink(pin))
  }
  await rmdir(directory)
  await rmdir(path.dirname(directory)).catch(() => undefined)
}

async function unmount(pin: string): Promise<void> {
  // Unmounting a shared copy would also unmount the host's own submounts.
  await ask('mount', ['--no-canonicalize', '--make-rprivate', pin])
  await ask('umount', ['--no-canonicalize', '--internal-only', '--lazy', pin])
}
