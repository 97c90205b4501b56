// Downloads uv, which installs the Python packages of kernels. Its musl build is static, so it runs in any image.
// As a script, this file provides uv to an agent that runs from source.
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { chmod, copyFile, cp, mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { shippedFiles } from '../../agent/daemon/shipped-files.ts'
import { uvVersion as version, uvWheels } from '../../cli/mirror/uv.ts'

const exec = promisify(execFile)
const cache = path.join(import.meta.dirname, '../../node_modules/.cache/uv')

/** The platform tags of uv's wheels, by Node's name of the architecture. */
const platforms: Record<string, string> = { x64: 'musllinux_1_1_x86_64', arm64: 'musllinux_1_1_aarch64' }

/**
 * Returns the paths of uv for Linux and of the directory with its licences. The first call needs Python with `venv`,
 * and the package index that pip is configured for. Throws pip's message if the download fails or has another digest.
 */
export async function downloadUv(
  arch: string = process.arch,
): Promise<{ program: string; licences: string }> {
  const directory = path.join(cache, `${version}-${arch}`)
  if (!existsSync(directory)) await unpackWheel(arch, directory)
  return {
    program: path.join(directory, 'bin/uv'),
    licences: path.join(directory, `uv-${version}.dist-info/licenses`),
  }
}

/** Adds uv and its licences to the files of an agent package. Throws like `downloadUv`. */
export async function stageUv(tree: string, arch: string): Promise<void> {
  const { program, licences } = await downloadUv(arch)
  await cp(licences, path.join(tree, 'docs/uv-licences'), { recursive: true })
  await copyFile(program, path.join(tree, 'lib/uv'))
}

async function unpackWheel(arch: string, directory: string): Promise<void> {
  const platform = platforms[arch]
  if (!platform) throw new Error(`The agent does not run on ${arch}. Use x64 or arm64.`)
  await mkdir(cache, { recursive: true })
  const work = await mkdtemp(`${directory}-`)
  try {
    await writeFile(path.join(work, 'pin.txt'), `uv==${version} --hash=sha256:${uvWheels[`linux-${arch}`]}\n`)
    // Debian's Python has pip only in a virtual environment.
    await exec('python3', ['-m', 'venv', path.join(work, 'venv')])
    const install = `-m pip install --quiet --retries 2 --no-deps --platform ${platform} --target wheel -r pin.txt`
    await exec(path.join(work, 'venv/bin/python'), install.split(' '), { cwd: work })
    await chmod(path.join(work, 'wheel/bin/uv'), 0o755)
    // Another process may have finished the same download meanwhile.
    if (!existsSync(directory)) await rename(path.join(work, 'wheel'), directory)
  } finally {
    await rm(work, { recursive: true })
  }
}

if (import.meta.main) {
  try {
    await cp((await downloadUv()).program, shippedFiles.uv)
  } catch (error) {
    console.error(`Cannot download uv, so package builds need one on the PATH. ${String(error)}`)
    process.exitCode = 1
  }
}
