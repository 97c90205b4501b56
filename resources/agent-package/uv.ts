// Downloads uv, which installs the Python packages of kernels. Its musl build is static, so it runs in any image.
// The library `packaging` comes with it, for container/builds/kernel_build/requirements.py.
// As a script, this file provides both to an agent that runs from source.
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { chmod, copyFile, cp, mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { shippedFiles } from '../../agent/daemon/shipped-files.ts'
import { uvVersion as version, uvWheels } from '../../cli/mirror/uv.ts'

const exec = promisify(execFile)
const cache = path.join(import.meta.dirname, '../../node_modules/.cache/uv')

/** This is the last version for Python 3.8. */
const packagingVersion = '26.2'
const packagingWheel = '5fc45236b9446107ff2415ce77c807cee2862cb6fac22b8a73826d0693b0980e'

/** The platform tags of uv's wheels, by Node's name of the architecture. */
const platforms: Record<string, string> = { x64: 'musllinux_1_1_x86_64', arm64: 'musllinux_1_1_aarch64' }

/**
 * Returns the paths of uv for Linux, its licences, and `packaging`. The first call needs Python with `venv`,
 * and the package index that pip is configured for. Throws pip's message if the download fails or has another digest.
 */
export async function downloadUv(
  arch: string = process.arch,
): Promise<{ program: string; licences: string; packaging: string }> {
  const directory = path.join(cache, `${version}-${packagingVersion}-${arch}`)
  if (!existsSync(directory)) await unpackWheel(arch, directory)
  return {
    program: path.join(directory, 'bin/uv'),
    licences: path.join(directory, `uv-${version}.dist-info/licenses`),
    packaging: path.join(directory, 'packaging'),
  }
}

/** Adds uv, `packaging` and their licences to the files of an agent package. Throws like `downloadUv`. */
export async function stageUv(tree: string, arch: string): Promise<void> {
  const { program, licences, packaging } = await downloadUv(arch)
  await cp(licences, path.join(tree, 'docs/uv-licences'), { recursive: true })
  await copyFile(program, path.join(tree, 'lib/uv'))
  await cp(packaging, path.join(tree, 'lib/tools/kernel_build/packaging'), { recursive: true })
  await cp(
    `${packaging}-${packagingVersion}.dist-info/licenses`,
    path.join(tree, 'docs/packaging-licences'),
    { recursive: true },
  )
}

async function unpackWheel(arch: string, directory: string): Promise<void> {
  const platform = platforms[arch]
  if (!platform) throw new Error(`The agent does not run on ${arch}. Use x64 or arm64.`)
  await mkdir(cache, { recursive: true })
  const work = await mkdtemp(`${directory}-`)
  try {
    const pins = [
      `uv==${version} --hash=sha256:${uvWheels[`linux-${arch}`]}`,
      `packaging==${packagingVersion} --hash=sha256:${packagingWheel}`,
    ]
    await writeFile(path.join(work, 'pin.txt'), pins.join('\n'))
    // Debian's Python has pip only in a virtual environment.
    await exec('python3', ['-m', 'venv', path.join(work, 'venv')])
    const install = `-m pip install --quiet --retries 2 --no-deps --no-compile --platform ${platform} --target wheel -r pin.txt`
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
    const { program, packaging } = await downloadUv()
    await cp(program, shippedFiles.uv)
    await cp(packaging, path.join(shippedFiles.tools.builds, 'kernel_build/packaging'), { recursive: true })
  } catch (error) {
    console.error(
      `Cannot download uv, so package builds need one on the PATH, and pip in the image. ${String(error)}`,
    )
    process.exitCode = 1
  }
}
