// Runs a command with a scratch directory, and removes all that it leaves. TMPDIR is not enough, because many tests
// name /tmp for short socket paths. In a PID namespace, runs would remove each other's test networks, which record
// their owner's PID.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { mkdtemp, open, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'

const prefix = '/var/tmp/suite-'
const script = path.join(import.meta.dirname, 'in-scratch.sh')

function read(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}

/** Runs a line of Bash until it exits or `signal` aborts, with its output in `log`. Returns whether it succeeded. */
export async function runInScratch(
  command: string,
  { cwd, log, signal }: { cwd: string; log: string; signal: AbortSignal },
): Promise<boolean> {
  // The record lets the next run clean up if this one is killed.
  const record = path.join(cwd, 'test-results', `${path.basename(log, '.log')}.scratch`)
  const abandoned = read(record)
  if (new RegExp(`^${prefix}\\w{6}$`).test(abandoned)) await remove(abandoned)
  const scratch = await mkdtemp(prefix)
  await writeFile(record, scratch)
  await using output = await open(log, 'w')
  const child = spawn('bash', [script, scratch, command], {
    cwd,
    env: { ...process.env, NO_COLOR: '1', SUBMARINE_TEST_SCRATCH: scratch },
    stdio: ['ignore', output.fd, output.fd],
    detached: true,
  })
  const succeeded = await once(child, 'exit', { signal }).then(
    ([code]) => code === 0,
    () => false,
  )
  await remove(scratch)
  await rm(record)
  return succeeded
}

async function remove(scratch: string): Promise<void> {
  const asked = new Set<number>()
  // On SIGTERM, a Docker Engine also stops its paused containers, which SIGKILL cannot end with cgroup v1.
  for (let seconds = 0; seconds < 40; seconds++) {
    const pids = processesOf(scratch)
    if (!pids.length) break
    for (const pid of pids) {
      if (seconds >= 20) kill(pid, 'SIGKILL')
      else if (!asked.has(pid)) kill(pid, 'SIGTERM')
      asked.add(pid)
    }
    await delay(1000)
  }
  await rm(scratch, { recursive: true, force: true, maxRetries: 3 }).catch((error: unknown) =>
    console.error(`Cannot delete ${scratch}: ${String(error)}`),
  )
}

/** Tasks and containers do not inherit the variable, but they have a mount from the scratch directory. */
function processesOf(scratch: string): number[] {
  const hasMount = (pid: number) => read(`/proc/${pid}/mountinfo`).includes(`/${path.basename(scratch)}/`)
  // A mount that this process sees too says nothing about who started a process.
  const isPrivate = !hasMount(process.pid)
  const pids = []
  for (const pid of readdirSync('/proc').map(Number).filter(Boolean))
    if (
      read(`/proc/${pid}/environ`).includes(`SUBMARINE_TEST_SCRATCH=${scratch}\0`) ||
      (isPrivate && hasMount(pid))
    )
      pids.push(pid)
  return pids
}

function kill(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal)
  } catch {
    // The process has already exited.
  }
}
