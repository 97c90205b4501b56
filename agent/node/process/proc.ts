import { readFileSync } from 'node:fs'

/** A process that cannot be mistaken for a later one with the same pid. */
export interface ProcessId {
  readonly pid: number
  /** Clock ticks from boot to its start (field 22 of /proc/PID/stat). */
  readonly start: string
}

/** undefined when there is no such process, or only its zombie. */
export function identify(pid: number): ProcessId | undefined {
  try {
    return parseStat(readFileSync(`/proc/${pid}/stat`, 'latin1'))
  } catch {
    return undefined
  }
}

/** The command's name, in parentheses, may itself hold spaces and parentheses: count from its last one. */
export function parseStat(stat: string): ProcessId | undefined {
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const [state, start] = [fields[0], fields[19]]
  if (start === undefined || state === 'Z' || state === 'X') return undefined
  return { pid: Number.parseInt(stat, 10), start }
}

export function isAlive(id: ProcessId): boolean {
  return identify(id.pid)?.start === id.start
}

let thisBoot: string | undefined

/** Changes with every boot of the host, so never while a process lives. */
export function bootId(): string {
  return (thisBoot ??= readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim())
}

/** Signal a whole process group; false when nothing is left of it. */
export function signalGroup(leader: number, signal: NodeJS.Signals): boolean {
  try {
    process.kill(-leader, signal)
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false
    throw error
  }
}
