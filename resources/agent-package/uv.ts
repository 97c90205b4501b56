// Downloads uv, which installs the Python packages of kernels. Its musl build is static, so it runs in any image.
// The library `packaging` comes with it, for container/builds/kernel_build/requirements.py.
// As a script, this file provides both to an agent that runs from source.
import { execFile } from 'node:child_process'
import { chmod, cp, mkdir, readdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import yauzl from 'yauzl'
import { shippedFiles } from '../../agent/daemon/shipped-files.ts'
import { uvVersion as version, uvWheels } from '../../cli/mirror/uv.ts'
import { type Architecture, architectureOf } from './architecture.ts'
import { cached } from './download-cache.ts'
import { findPython } from './prerequisites.ts'

const exec = promisify(execFile)

const programInWheel = `uv-${version}.data/scripts/uv`
/** This is the last version for Python 3.8. */
const packagingVersion = '26.2'
const packagingWheel = '5fc45236b9446107ff2415ce77c807cee2862cb6fac22b8a73826d0693b0980e'

/** The platform tags of uv's wheels, by Node's name of the architecture. */
const platforms = { x64: 'musllinux_1_1_x86_64', arm64: 'musllinux_1_1_aarch64' }

/** Returns the name of the download in the cache. */
export const uvDownload = (arch: Architecture): string => `uv-${version}-${packagingVersion}-${arch}`

/**
 * Returns the paths of uv for Linux, its licences, and `packaging`. The first call needs Python with `venv`,
 * and the package index that pip is configured for. Throws pip's message if the download fails or has another digest.
 */
export async function downloadUv(
  arch = architectureOf(process.arch),
  log?: (line: string) => void,
): Promise<{ program: string; licences: string; packaging: string }> {
  const directory = await cached(uvDownload(arch), (work) => {
    log?.(`Downloading uv ${version} for ${arch} …`)
    return downloadWheels(arch, work)
  })
  return {
    program: path.join(directory, programInWheel),
    licences: path.join(directory, `uv-${version}.dist-info/licenses`),
    packaging: path.join(directory, 'packaging'),
  }
}

/** Adds uv, `packaging` and their licences to the files of an agent package. Throws like `downloadUv`. */
export async function stageUv(tree: string, arch: Architecture, log: (line: string) => void): Promise<void> {
  const { program, licences, packaging } = await downloadUv(arch, log)
  await cp(licences, path.join(tree, 'docs/uv-licences'), { recursive: true })
  await cp(program, path.join(tree, 'lib/uv'))
  await cp(packaging, path.join(tree, 'lib/tools/kernel_build/packaging'), { recursive: true })
  await cp(
    `${packaging}-${packagingVersion}.dist-info/licenses`,
    path.join(tree, 'docs/packaging-licences'),
    { recursive: true },
  )
}

/** pip only downloads, because its installation has another layout on Windows. Returns the unpacked wheels. */
async function downloadWheels(arch: Architecture, work: string): Promise<string> {
  const python = findPython()
  if (!python) throw new Error('Python 3.8 or newer with venv not found.')
  const pins = [
    `uv==${version} --hash=sha256:${uvWheels[`linux-${arch}`]}`,
    `packaging==${packagingVersion} --hash=sha256:${packagingWheel}`,
  ]
  await writeFile(path.join(work, 'pin.txt'), pins.join('\n'))
  // Debian's Python has pip only in a virtual environment.
  await exec(python, ['-m', 'venv', path.join(work, 'venv')])
  const inVenv = process.platform === 'win32' ? 'venv/Scripts/python.exe' : 'venv/bin/python'
  const download = `-m pip download --quiet --retries 2 --no-deps --platform ${platforms[arch]} --dest wheels -r pin.txt`
  await exec(path.join(work, inVenv), download.split(' '), { cwd: work })
  const unpacked = path.join(work, 'unpacked')
  for (const wheel of await readdir(path.join(work, 'wheels'))) {
    const zip = await yauzl.openPromise(path.join(work, 'wheels', wheel))
    for await (const entry of zip.eachEntry()) {
      if (entry.fileName.endsWith('/')) continue
      const file = path.join(unpacked, entry.fileName)
      await mkdir(path.dirname(file), { recursive: true })
      await writeFile(file, await zip.openReadStreamPromise(entry))
    }
  }
  await chmod(path.join(unpacked, programInWheel), 0o755)
  return unpacked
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
