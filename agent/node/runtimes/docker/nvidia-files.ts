import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, stat, symlink } from 'node:fs/promises'
import path from 'node:path'
import { ask } from '../../host/tool.ts'
import { absent } from '../../host/files.ts'

/** Returns the device number of each of NVIDIA's device files below `root`, or undefined if its /dev is not readable. */
export async function nvidiaFiles(root: string): Promise<Map<string, number> | undefined> {
  const names = await readdir(`${root}/dev`).catch(() => undefined)
  if (!names) return undefined
  const ofMig = await readdir(`${root}/dev/nvidia-caps`).catch(() => [])
  const files = new Map<string, number>()
  for (const name of [
    ...names.filter((one) => one.startsWith('nvidia')),
    ...ofMig.map((one) => `nvidia-caps/${one}`),
  ]) {
    const found = await stat(`${root}/dev/${name}`).catch(absent)
    if (found?.isCharacterDevice()) files.set(`/dev/${name}`, found.rdev)
  }
  return files
}

/** After a boot, CUDA's kernel module is loaded only when a program on the host needs it. A container cannot load it. */
export async function loadUnifiedMemory(): Promise<void> {
  if (!existsSync('/dev/nvidia-uvm'))
    await ask('nvidia-modprobe', ['--unified-memory', '--create-nvidia-device-file=0'])
}

/**
 * runc before 1.1.7 names a device to systemd by its link in /dev/char, and otherwise leaves it out. NVIDIA's driver
 * creates its device files without udev, so they have no such links.
 */
export async function linkByNumber(files: ReadonlyMap<string, number>): Promise<void> {
  await mkdir('/dev/char', { recursive: true })
  for (const [file, number] of files) {
    const major = (number >>> 8) & 0xfff
    const minor = (number & 0xff) | ((number >>> 12) & 0xfff00)
    const link = `/dev/char/${major}:${minor}`
    if (!existsSync(link)) await symlink(path.relative('/dev/char', file), link)
  }
}

export interface CdiSpec {
  readonly file: string
  readonly changedAt: number
}

/** Returns the CDI specifications of NVIDIA GPUs in these directories. Later ones take precedence. */
export async function cdiSpecs(directories: readonly string[]): Promise<CdiSpec[]> {
  const specs: CdiSpec[] = []
  for (const directory of directories)
    for (const name of await readdir(directory).catch(() => [])) {
      const file = path.join(directory, name)
      const text = /\.(yaml|json)$/.test(name) ? await readFile(file, 'utf8').catch(() => '') : ''
      const found = /kind"?: *"?nvidia\.com\/gpu\b/.test(text) ? await stat(file).catch(absent) : undefined
      if (found) specs.push({ file, changedAt: found.mtimeMs })
    }
  return specs
}
