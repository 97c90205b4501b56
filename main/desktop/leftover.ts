import { readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

/** A process that would outlive a killed app. PIDs are reused, so the boot ID and start time are recorded too. */
interface Noted {
  readonly pid: number
  readonly started: string
}

/** Records a process that has just started, so that the next start of the app can find it. */
export function recordProcess(file: string, pid: number): void {
  const started = startOf(pid)
  if (started) writeFileSync(file, JSON.stringify({ pid, started } satisfies Noted), { mode: 0o600 })
}

/** Stops the recorded process if it is still running. After the time limit (ms), it kills the whole process group. */
export async function stopLeftover(file: string, timeoutMs = 30_000): Promise<void> {
  const noted = read(file)
  if (!noted) return
  const runs = () => startOf(noted.pid) === noted.started
  const hardAt = Date.now() + timeoutMs
  if (runs()) signal(noted.pid, 'SIGTERM')
  while (runs()) {
    // It is not our child process, so we have to poll.
    await sleep(50)
    if (Date.now() > hardAt) signal(-noted.pid, 'SIGKILL')
  }
}

function read(file: string): Noted | undefined {
  try {
    const { pid, started } = JSON.parse(readFileSync(file, 'utf8')) as Partial<Noted>
    return typeof pid === 'number' && pid > 1 && started ? { pid, started } : undefined
  } catch {
    return undefined
  }
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name)
  } catch {
    // It has ended meanwhile.
  }
}

/** Returns the boot ID and start time (field 22 of /proc/PID/stat). Empty for a missing or zombie process, or no /proc. */
function startOf(pid: number): string {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
    // The process name can contain spaces.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    return fields[0] === 'Z' ? '' : `${boot}:${fields[19] ?? ''}`
  } catch {
    return ''
  }
}
