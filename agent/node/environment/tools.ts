// Every container gets a read-only directory with our scripts, the Python SDK, and some of the host's programs.
// Copying files then works as the task's user in any image, whereas the engine's archive API would act as root.
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { chmod, copyFile, mkdir, readdir, rename, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import type Docker from 'dockerode'
import { toolsPath } from '../../../contract/kernels/kernel.ts'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import type { Bind } from '../attempt/runtime.ts'

const run = promisify(execFile)
const hostPrograms = ['tar', 'rsync', 'sftp-server', 'bash']

const commandIn = (directory: string, program: string) =>
  [`${directory}/host/ld.so`, '--library-path', `${directory}/host`, `${directory}/host/${program}`] as const

/** This file is written last, when a program is known to work. */
const readyFile = (program: string) => (program === 'bash' ? 'host/bash.ready' : program)

/** Returns the command that runs one of the host's programs in a container, if it is installed in `directory`. */
export const hostProgram = (directory: string, program: string): readonly string[] | undefined =>
  existsSync(path.join(directory, readyFile(program))) ? commandIn(toolsPath, program) : undefined

/** Returns the path of one of the host's programs, or undefined. */
async function findProgram(name: string): Promise<string | undefined> {
  const script = 'PATH=$PATH:/usr/lib/openssh:/usr/libexec/openssh:/usr/lib/ssh; command -v "$0"'
  return (await run('/bin/sh', ['-c', script, name]).catch(() => undefined))?.stdout.trim()
}

/** Fills a directory with the tools and returns its mount. `onMissing` is called for each program that is not usable. */
export async function installTools(
  directory: string,
  onMissing: (program: string, error: unknown) => void,
): Promise<Bind> {
  for (const source of new Set(Object.values(shippedFiles.tools))) await installFiles(source, directory)
  for (const source of shippedFiles.pythonPath) await installFiles(source, path.join(directory, 'python'))
  await createDirectory(path.join(directory, 'host'))
  for (const program of hostPrograms)
    await installProgram(directory, program).catch((error: unknown) => onMissing(program, error))
  // MPI's remote shell runs on this Node.js, which is too large to copy and is mounted instead.
  await installLibraries(directory, process.execPath).catch((error: unknown) => onMissing('node', error))
  return { source: directory, target: toolsPath, readOnly: true }
}

async function createDirectory(directory: string): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 })
  await chmod(directory, 0o755)
}

async function installFiles(source: string, directory: string): Promise<void> {
  await createDirectory(directory)
  for (const entry of await readdir(source, { withFileTypes: true })) {
    const from = path.join(source, entry.name)
    const target = path.join(directory, entry.name)
    if (entry.isFile()) await install(target, (to) => copyFile(from, to))
    else if (entry.isDirectory() && entry.name !== '__pycache__') await installFiles(from, target)
  }
}

async function installLibraries(directory: string, found: string): Promise<void> {
  const files = new Map<string, string>()
  // ldd prints `NAME => PATH (ADDRESS)` for a library, and only an absolute path for the dynamic loader.
  for (const [, name = '', file = name] of (await run('ldd', [found])).stdout.matchAll(
    /^[ \t]+(\S+)(?: => (\S+))? \(0x/gm,
  ))
    if (file.startsWith('/')) files.set(name.startsWith('/') ? 'ld.so' : name, file)
  // Before version 2.34, glibc loads the first to read /etc/passwd. NVIDIA's driver needs the others.
  for (const name of ['libnss_files.so.2', 'libdl.so.2', 'libpthread.so.0', 'librt.so.1']) {
    const file = path.join(path.dirname(files.get('libc.so.6') ?? ''), name)
    if (existsSync(file)) files.set(name, file)
  }
  for (const [name, file] of files)
    await install(path.join(directory, 'host', name), (to) => copyFile(file, to))
}

async function installProgram(directory: string, program: string): Promise<void> {
  const found = await findProgram(program)
  if (!found) throw new Error(`${program} is not installed`)
  await install(path.join(directory, 'host', program), (to) => copyFile(found, to))
  await installLibraries(directory, found)
  const [loader, ...words] = commandIn(directory, program)
  await run(loader, ['--list', ...words])
  // The tools are on the PATH of some tasks, whose scripts must not find another shell than the image's.
  if (program === 'bash') return writeFile(path.join(directory, readyFile(program)), '')
  const script = `#!/bin/sh\nLD_PRELOAD= exec ${commandIn(toolsPath, program).join(' ')} "$@"\n`
  await install(path.join(directory, program), (to) => writeFile(to, script))
}

/** A running container may be using the previous copy, so a file is replaced by a rename. */
async function install(file: string, write: (to: string) => Promise<void>): Promise<void> {
  await write(`${file}.new`)
  await chmod(`${file}.new`, 0o755)
  await rename(`${file}.new`, file)
}

/** Overrides the image's variables. The options are set here, because only GNU tar knows them. */
export const tarEnvironment = ['LD_PRELOAD=', 'TAR_OPTIONS=--format=gnu --no-unquote', 'LC_ALL=C']

/** Returns the command that runs tar in a container: the host's if it is mounted, and otherwise the image's. */
export async function tarCommand(container: Docker.Container): Promise<readonly string[]> {
  const tools = (await container.inspect()).Mounts.find(({ Destination }) => Destination === toolsPath)
  return (tools && hostProgram(tools.Source, 'tar')) ?? ['tar']
}
