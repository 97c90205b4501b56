import { type ChildProcess, spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { shippedFiles } from '../../../daemon/shipped-files.ts'
import { bootId, isAlive, type ProcessId } from '../../host/proc.ts'

/** A container whose output is to be copied to a spool. */
export interface CopyJob {
  /** The engine's socket. */
  readonly socket: string
  readonly container: string
  /** An existing directory. */
  readonly spool: string
  /** If true, it is too late to attach, and the output comes from the engine's log. */
  readonly hasStarted: boolean
}

/** The file that names the copier of a spool. */
export const claimFile = (spool: string): string => path.join(spool, 'copier.json')

/** Returns whether a running copier, of this agent or an earlier one, has taken a spool. */
export function hasCopier(spool: string): boolean {
  try {
    const claim = JSON.parse(readFileSync(claimFile(spool), 'utf8')) as { copier: ProcessId; bootId: string }
    return claim.bootId === bootId() && isAlive(claim.copier)
  } catch {
    return false
  }
}

/** The agent's handle on its log copier (copier.ts), which it starts on demand. */
export class CopierProcess {
  #child: ChildProcess | undefined

  /** Starts the copier unless it is running. */
  start(): ChildProcess {
    if (this.#child?.connected) return this.#child
    const child = spawn(process.execPath, [shippedFiles.copier], {
      cwd: '/',
      env: {},
      detached: true,
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    })
    child.on('error', () => undefined).setMaxListeners(0)
    child.unref()
    child.channel?.unref()
    return (this.#child = child)
  }

  /** Resolves when the copier has taken the job. Throws if it cannot be started. */
  async copy(job: CopyJob): Promise<void> {
    // An idle copier may exit just as the job is sent.
    if (!(await this.#send(job)) && !(await this.#send(job))) throw new Error('the log copier did not start')
  }

  #send(job: CopyJob): Promise<boolean> {
    const child = this.start()
    return new Promise((resolve) => {
      const end = (isTaken: boolean) => {
        child.off('message', answered).off('disconnect', failed)
        if (child.listenerCount('message') === 0) child.channel?.unref()
        resolve(isTaken)
      }
      const answered = (container: unknown) => container === job.container && end(true)
      const failed = () => {
        // A write to a dead process can fail before its channel reports the disconnection.
        if (this.#child === child) this.#child = undefined
        end(false)
      }
      child.on('message', answered).on('disconnect', failed)
      child.channel?.ref()
      child.send(job, (error) => error && failed())
    })
  }
}
