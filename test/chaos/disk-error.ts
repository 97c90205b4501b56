import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { eventually } from '../cluster/lab.ts'
import type { ChaosAgent } from './agent.ts'
import type { Fault } from './fault.ts'

/** The time allowed for the agent to reach the failing sync and exit. */
const timeoutSeconds = 20

/** Returns the calls that got an error. With several threads, strace prints the result on a later line of the thread. */
function failedSyncs(trace: string): string[] {
  const calls = new Map<string, string>()
  return trace.split('\n').flatMap((line) => {
    const [thread = ''] = line.split(' ')
    if (line.includes('fdatasync(')) calls.set(thread, line)
    return line.includes('INJECTED') ? (calls.get(thread) ?? line) : []
  })
}

/**
 * Makes the `count`th fdatasync of each agent thread fail with EIO. The agent must exit at the first failure, because
 * later syncs can report success for lost data. The spool instead refuses the write, and opens its database again.
 */
export async function injectSyncError(victim: ChaosAgent, count: number): Promise<Fault> {
  const { pid } = victim
  if (pid === undefined) return { what: `${victim.name}, which does not run`, undo: () => undefined }
  victim.excuse('sync error')
  const trace = `${victim.disk}.strace`
  const inject = `inject=fdatasync:error=EIO:when=${count}`
  const args = ['-f', '-y', '-p', `${pid}`, '-o', trace, '-e', 'trace=fdatasync', '-e', inject]
  const strace = spawn('strace', args, { stdio: 'ignore' })
  const detached = once(strace, 'exit')
  const isOver = () => victim.pid !== pid
  await eventually('the agent ends', isOver, timeoutSeconds).catch(() => undefined)
  const failed = failedSyncs(await readFile(trace, 'latin1').catch(() => ''))
  const wasInjected = failed.length > 0
  if (failed.some((call) => !call.includes('/tracking/spool/')) && !isOver())
    victim.surprises.push(`${victim.name} went on after a failed sync`)
  return {
    what: `${victim.name}, at sync ${count} of a thread${wasInjected ? '' : ' (not reached)'}`,
    undo: async () => {
      strace.kill('SIGTERM')
      await detached
      victim.takeBack('sync error')
    },
  }
}
