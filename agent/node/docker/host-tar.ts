// Every container gets a read-only copy of the host's tar with its libraries. `submarine cp` can then run as the task's
// user in any image, whereas the engine's archive API would act as root.
import { execFile } from 'node:child_process'
import { chmod, copyFile, mkdir, rename } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import type Docker from 'dockerode'
import type { Bind } from '../runtime.ts'

const run = promisify(execFile)
const target = '/run/submarine/tar'

const commandIn = (directory: string) =>
  [`${directory}/ld.so`, '--library-path', directory, `${directory}/tar`] as const

/** Copies the host's tar to a directory and returns its mount. Throws if the host has no tar that runs from there. */
export async function installHostTar(directory: string): Promise<Bind> {
  const { stdout } = await run('/bin/sh', ['-c', 'tar=$(command -v tar) && echo "$tar" && ldd "$tar"'])
  const files = new Map([['tar', stdout.split('\n')[0] ?? '']])
  // ldd prints `NAME => PATH (ADDRESS)` for a library, and only an absolute path for the dynamic loader.
  for (const [, name = '', file = name] of stdout.matchAll(/^\s+(\S+)(?: => (\S+))? \(0x/gm))
    if (file.startsWith('/')) files.set(name.startsWith('/') ? 'ld.so' : name, file)
  await mkdir(directory, { recursive: true, mode: 0o700 })
  await chmod(directory, 0o755)
  for (const [name, file] of files) {
    // A running container may be using the previous copy.
    const temporary = path.join(directory, `${name}.new`)
    await copyFile(file, temporary)
    await chmod(temporary, 0o755)
    await rename(temporary, path.join(directory, name))
  }
  const [loader, ...words] = commandIn(directory)
  await run(loader, [...words, '--version'])
  return { source: directory, target, readOnly: true }
}

/** Overrides the image's variables. The options are set here, because only GNU tar knows them. */
export const tarEnvironment = ['LD_PRELOAD=', 'TAR_OPTIONS=--format=gnu --no-unquote', 'LC_ALL=C']

/** Returns the command that runs tar in a container: the host's if it is mounted, and otherwise the image's. */
export async function tarCommand(container: Docker.Container): Promise<readonly string[]> {
  const { Mounts } = await container.inspect()
  return Mounts.some(({ Destination }) => Destination === target) ? commandIn(target) : ['tar']
}
