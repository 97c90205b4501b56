// Lets Node.js and nvidia-smi run in an empty image. The sandbox's mounts would not do for a container with a GPU: they
// make /usr and the loader's cache read-only, and NVIDIA's toolkit writes to both.
import { existsSync } from 'node:fs'
import { readFile, realpath } from 'node:fs/promises'
import path from 'node:path'
import type { Bind } from '../attempt/runtime.ts'

/** The container's LD_LIBRARY_PATH. */
export const libraryPath = '/opt/sandbox/lib'

const loader = process.arch === 'arm64' ? '/lib/ld-linux-aarch64.so.1' : '/lib64/ld-linux-x86-64.so.2'
/** The driver's libraries are left to the toolkit, which is under test. */
const libraries =
  'libc.so.6 libm.so.6 libdl.so.2 libpthread.so.0 librt.so.1 libstdc++.so.6 libgcc_s.so.1 libatomic.so.1'

/** Returns the file of a library that this process has loaded, such as `libc`, or an empty string. */
export async function loadedLibrary(name: string): Promise<string> {
  const mapped = (await readFile('/proc/self/maps', 'utf8')).split(/\s+/)
  return mapped.find((file) => file.startsWith('/') && path.basename(file).split(/[.-]/)[0] === name) ?? ''
}

/** Returns the mounts of the host's dynamic loader, and of its C and C++ libraries. */
export async function hostLibraries(): Promise<Bind[]> {
  const directory = path.dirname(await loadedLibrary('libc'))
  const files = [
    { source: loader, target: loader },
    ...libraries
      .split(' ')
      .map((name) => ({ source: path.join(directory, name), target: `${libraryPath}/${name}` })),
  ]
  const present = files.filter(({ source }) => existsSync(source))
  return Promise.all(
    present.map(async ({ source, target }) => ({ source: await realpath(source), target, readOnly: true })),
  )
}
