// Reads what a suspension must know about a container's processes; see proc_pid_status(5).
import { readFile } from 'node:fs/promises'

const sigterm = 1n << 14n
/** Their handlers only pass the signal on. container/task/supervise.bash has the same list. */
const wrappers = /^(timeout|make|uv|conda|mamba|micromamba|accelerate|deepspeed)$/

/** Returns the fields of a process, which are empty if it has ended. */
async function statusOf(pid: number): Promise<(name: string) => string> {
  const text = await readFile(`/proc/${pid}/status`, 'latin1').catch(() => '')
  return (name) => new RegExp(`^${name}:.*?(\\S+)$`, 'm').exec(text)?.[1] ?? ''
}

/** Returns the IDs that these processes of the host have in their container. Those that have ended are left out. */
export async function innerPids(pids: readonly number[]): Promise<number[]> {
  return (await Promise.all(pids.map(statusOf))).map((field) => Number(field('NSpid'))).filter(Boolean)
}

/**
 * Returns whether one of these processes, or a program that has started it, would act on SIGTERM. Their children do not
 * count: PyTorch's data loaders and wandb's service have handlers that save nothing.
 */
export async function handlesSigterm(pids: readonly number[]): Promise<boolean> {
  for (let pid of pids)
    for (
      let field = await statusOf(pid);
      field('NSpid').length && field('NSpid') !== '1';
      field = await statusOf(pid)
    ) {
      const words = await readFile(`/proc/${pid}/cmdline`, 'latin1').catch(() => '')
      if (words.includes('/supervise.bash\0')) break
      const handled = BigInt(`0x${field('SigCgt')}`) | BigInt(`0x${field('SigBlk')}`)
      if (handled & sigterm && !wrappers.test(field('Name'))) return true
      pid = Number(field('PPid'))
    }
  return false
}
