import { readFileSync } from 'node:fs'

/** A process that cannot be mistaken for a later one with the same pid. */
export interface ProcessId {
  readonly pid: number
  /** Clock ticks from boot to its start (field 22 of /proc/PID/stat). */
  readonly start: string
}

/** Returns the identity of a process, or undefined if it does not exist or is a zombie. */
export function identify(pid: number): ProcessId | undefined {
  try {
    // In a process's own /proc/PID/stat, qemu-user shows a later start than other processes see.
    return parseStat(readFileSync(`/proc/${pid}/task/${pid}/stat`, 'latin1'))
  } catch {
    return undefined
  }
}

/**
 * Parses /proc/PID/stat. The command name may contain spaces and parentheses, so fields are counted from the last
 * parenthesis.
 */
export function parseStat(stat: string): ProcessId | undefined {
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const state = fields[0]
  const start = fields[19]
  if (start === undefined || state === 'Z' || state === 'X') return undefined
  return { pid: Number.parseInt(stat, 10), start }
}

export function isAlive(id: ProcessId): boolean {
  return identify(id.pid)?.start === id.start
}

/** Whether a signal such as SIGSTOP has stopped the process. */
export function isStopped({ pid }: ProcessId): boolean {
  try {
    return /^State:\s+T/m.test(readFileSync(`/proc/${pid}/status`, 'latin1'))
  } catch {
    return false
  }
}

let thisBoot: string | undefined

/** Returns the kernel's boot ID. */
export function bootId(): string {
  return (thisBoot ??= readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim())
}

/** Signals a process group. Returns false if it no longer exists. */
export const signalGroup = (leader: number, signal: NodeJS.Signals): boolean => signalProcess(-leader, signal)

/** Signals a process. Returns false if it no longer exists. */
export function signalProcess(pid: number, signal: NodeJS.Signals): boolean {
  try {
    process.kill(pid, signal)
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false
    throw error
  }
}
