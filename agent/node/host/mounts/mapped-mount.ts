// ID-mapped mounts; see mount_setattr(2). mount(8) has them only from util-linux 2.39 on.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync } from 'node:fs'
import { type FileHandle, mkdir, open, writeFile } from 'node:fs/promises'
import { systemCall } from '../../../store/system-calls.ts'

/** On a node's disk, the files of team volumes have this UID and GID. No user can be given it. */
export const teamFilesId = 2_147_483_647
const idCount = 2 ** 32 - 1

/** From the kernel's headers. They are the same on x64 and arm64. */
const call = { openTree: 428, moveMount: 429, mountSetattr: 442 }
const flag = { workingDirectory: -100, clone: 1, closeOnExec: 0o2000000, emptyPath: 0x1000, emptySource: 4 }
const attribute = { noSetuid: 2n, noDevices: 4n, idMap: 0x100000n, private: 0x40000n }

/** Mounts a team volume on the new directory `pin`, where its files appear to belong to `uid`. Needs root and Linux 5.12. */
export async function mountAs(uid: number, directory: string, pin: string): Promise<void> {
  await mkdir(pin)
  await mapTree(uid, directory, pin)
}

const mappable = new Set<string>()

/** Whether `mountAs` works on a directory's file system. Only a success is cached, because a failure may pass. */
export async function canMapIds(directory: string): Promise<boolean> {
  if (!mappable.has(directory) && process.getuid?.() === 0)
    await mapTree(0, directory).then(
      () => mappable.add(directory),
      () => undefined,
    )
  return mappable.has(directory)
}

/** Without `pin`, the mount is never attached. */
async function mapTree(uid: number, directory: string, pin?: string): Promise<void> {
  const namespace = await namespaceFor(uid)
  let tree: number | undefined
  try {
    tree = systemCall(call.openTree, flag.workingDirectory, directory, flag.clone | flag.closeOnExec)
    const added = attribute.idMap | attribute.noSetuid | attribute.noDevices
    const settings = BigUint64Array.of(added, 0n, attribute.private, BigInt(namespace.fd))
    systemCall(call.mountSetattr, tree, '', flag.emptyPath, settings, settings.byteLength)
    if (pin) systemCall(call.moveMount, tree, '', flag.workingDirectory, pin, flag.emptySource)
  } finally {
    if (tree !== undefined) closeSync(tree)
    await namespace.close()
  }
}

/** Opens a user namespace that swaps the two IDs. The others are mapped too, or `cp -p` would fail with EOVERFLOW. */
async function namespaceFor(uid: number): Promise<FileHandle> {
  const ranges = [
    [0, 0, uid],
    [uid, teamFilesId, 1],
    [uid + 1, uid + 1, teamFilesId - uid - 1],
    [teamFilesId, uid, 1],
    [teamFilesId + 1, teamFilesId + 1, idCount - teamFilesId - 1],
  ]
  const map = ranges.flatMap((range) => (range[2] ? `${range.join(' ')}\n` : [])).join('')
  const child = spawn('unshare', ['--user', 'sh', '-c', 'echo; read line'], {
    stdio: ['pipe', 'pipe', 'ignore'],
  })
  try {
    await Promise.race([once(child.stdout, 'data'), once(child, 'exit')])
    if (child.exitCode !== null) throw new Error('root cannot create user namespaces')
    for (const name of ['uid_map', 'gid_map']) await writeFile(`/proc/${child.pid}/${name}`, map)
    return await open(`/proc/${child.pid}/ns/user`)
  } finally {
    child.kill('SIGKILL')
  }
}
