import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { eventually } from '../cluster/lab.ts'
import type { ChaosAgent } from './agent.ts'
import type { Fault } from './fault.ts'

/** The time allowed for the agent to reach the failing sync and exit. */
const timeoutSeconds = 20

/**
 * Makes the `count`th fdatasync of each agent thread fail with EIO. The agent must exit at the first failure, because
 * later syncs can report success for lost data.
 */
export async function injectSyncError(victim: ChaosAgent, count: number): Promise<Fault> {
  const { pid } = victim
  if (pid === undefined) return { what: `${victim.name}, which does not run`, undo: () => undefined }
  victim.excuse('sync error')
  const trace = `${victim.disk}.strace`
  const inject = `inject=fdatasync:error=EIO:when=${count}`
  const args = ['-f', '-p', `${pid}`, '-o', trace, '-e', 'trace=fdatasync', '-e', inject]
  const strace = spawn('strace', args, { stdio: 'ignore' })
  const detached = once(strace, 'exit')
  const isOver = () => victim.pid !== pid
  await eventually('the agent ends', isOver, timeoutSeconds).catch(() => undefined)
  const wasInjected = (await readFile(trace, 'latin1').catch(() => '')).includes('INJECTED')
  if (wasInjected && !isOver()) victim.surprises.push(`${victim.name} went on after a failed sync`)
  return {
    what: `${victim.name}, at sync ${count} of a thread${wasInjected ? '' : ' (not reached)'}`,
    undo: async () => {
      strace.kill('SIGTERM')
      await detached
      victim.takeBack('sync error')
    },
  }
}
