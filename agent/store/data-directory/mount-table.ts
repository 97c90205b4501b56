// Reads the host's tables of mounts. No mount point is touched, because it could hang.
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { isWithin } from '../../../contract/index.ts'

export interface Mount {
  readonly device: string
  /** The directory of the file system that appears at `point`. */
  readonly root: string
  readonly point: string
  readonly type: string
  readonly options: readonly string[]
}

const unescaped = (field = '') =>
  field.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)))
const rowsOf = (table: string) => table.split('\n').map((line) => line.trim().split(/[ \t]+/))

/** Returns the mounts that this process sees. See proc_pid_mountinfo(5). */
export async function readMounts(): Promise<Mount[]> {
  return rowsOf((await readFile('/proc/self/mountinfo', 'utf8')).trim()).map((fields) => ({
    device: fields[2] ?? '',
    root: unescaped(fields[3]),
    point: unescaped(fields[4]),
    options: fields[5]?.split(',') ?? [],
    type: fields[fields.indexOf('-') + 1] ?? '',
  }))
}

/** Returns the mount that holds a path without symlinks. */
export const mountOf = (mounts: readonly Mount[], real: string): Mount | undefined =>
  mounts
    .filter(({ point }) => isWithin(real, point))
    .sort((a, b) => a.point.length - b.point.length)
    .at(-1)

/** Returns a path without symlinks, and the other paths at which bind mounts show it. */
export function aliasesOf(mounts: readonly Mount[], real: string): string[] {
  const own = mountOf(mounts, real)
  if (!own) return [real]
  const inside = path.join(own.root, path.relative(own.point, real))
  const all = mounts
    .filter(({ device, root }) => device === own.device && isWithin(inside, root))
    .map(({ point, root }) => path.join(point, path.relative(root, inside)))
  return [...new Set(all)]
}

/** Returns the mount points of /etc/fstab on which nothing is mounted. */
export async function unmountedPoints(): Promise<string[]> {
  const mounted = new Set((await readMounts()).map(({ point }) => point))
  return rowsOf(await readFile('/etc/fstab', 'utf8').catch(() => ''))
    .flatMap(([source = '', point = '']) => (!source.startsWith('#') && point.startsWith('/') ? point : []))
    .map((point) => unescaped(point).replace(/(?<=.)\/$/, ''))
    .filter((point) => !mounted.has(point))
}
