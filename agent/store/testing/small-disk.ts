import { execFileSync } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'

/** Mounts a real file system of `kibibytes` KiB. Needs permission to mount. */
export async function smallDisk(kibibytes: number): Promise<{ folder: string; remove: () => Promise<void> }> {
  const directory = await mkdtemp(path.join(tmpdir(), 'small-disk-'))
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${kibibytes}k`, 'tmpfs', directory])
  return {
    folder: directory,
    remove: async () => {
      execFileSync('umount', ['--lazy', directory])
      await rm(directory, { recursive: true })
    },
  }
}
