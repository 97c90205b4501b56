import { readdir, readFile } from 'node:fs/promises'
import type { TaskCounters } from '../../attempt/runtime.ts'

/** Clock ticks per second and bytes per page, as on typical x64 and arm64 Linux kernels. */
const ticks = 100
const page = 4096

/** Returns the resource usage of a process group, including its reaped children. */
export async function groupCounters(group: number): Promise<TaskCounters | undefined> {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name))
  const all = await Promise.all(pids.map((pid) => readProcess(pid, group)))
  const found = all.filter((one) => one !== undefined)
  if (!found.length) return undefined
  return found.reduce((sum, one) => ({
    cpuSeconds: sum.cpuSeconds + one.cpuSeconds,
    memory: sum.memory + one.memory,
    read: sum.read + one.read,
    written: sum.written + one.written,
  }))
}

/** The processes of a group. */
export async function groupPids(group: number): Promise<number[]> {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name))
  const found = await Promise.all(pids.map((pid) => readProcess(pid, group)))
  return pids.filter((_, at) => found[at]).map(Number)
}

async function readProcess(pid: string, group: number) {
  const stat = await readFile(`/proc/${pid}/stat`, 'latin1').catch(() => '')
  const use = parseUse(stat)
  if (use?.group !== group) return undefined
  // This file is unreadable for another user's process.
  const io = await readFile(`/proc/${pid}/io`, 'latin1').catch(() => '')
  const bytes = (name: string) => Number(new RegExp(`^${name}: (\\d+)$`, 'm').exec(io)?.[1] ?? 0)
  const { cpuSeconds, memory } = use
  return { cpuSeconds, memory, read: bytes('read_bytes'), written: bytes('write_bytes') }
}

/** Fields 3, 5, 14–17 and 24 of /proc/PID/stat: state, group, own and waited-for time in ticks, pages in memory. */
export function parseUse(stat: string): { group: number; cpuSeconds: number; memory: number } | undefined {
  const [state = '', ...rest] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  if (['', 'Z', 'X'].includes(state)) return undefined
  const fields = [0, ...rest.map(Number)]
  const group = fields[2]
  const pages = fields[21]
  if (group === undefined || pages === undefined) return undefined
  const time = fields.slice(11, 15).reduce((sum, one) => sum + one, 0)
  return { group, cpuSeconds: time / ticks, memory: pages * page }
}
