import { type ChildProcess, spawn } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import type { Socket } from 'node:net'
import { z } from 'zod'
import { shippedFiles } from '../daemon/shipped-files.ts'
import type { Submitter } from '../../contract/submitter.ts'

export const submitterLimits = {
  callMs: 120_000,
  checkMs: 600_000,
  idleMs: 600_000,
  memoryMiB: 512,
  replyMiB: 4,
  steps: 1000,
}

const Reply = z.object({
  id: z.int(),
  result: z.unknown().optional(),
  step: z.string().max(200).optional(),
  error: z.string().max(2000).optional(),
  permanent: z.boolean().optional(),
})

export type Method = 'open' | keyof Submitter

/** The agent's handle on one run of child.ts. Node's IPC channel is not used, because it buffers without a limit. */
export class SubmitterProcess {
  readonly #name: string
  readonly #limits: typeof submitterLimits
  readonly #child: ChildProcess
  readonly #channel: Socket | undefined
  readonly #calls = new Map<number, (reply: z.output<typeof Reply>) => void>()
  readonly #watch = setInterval(() => void this.#checkUse(), 250).unref()
  #lastId = 0
  #usedAt = performance.now()
  #partial = ''
  /** Why the process has ended, if it has. */
  ended: string | undefined

  constructor(name: string, entry: string, limits: typeof submitterLimits) {
    this.#name = name
    this.#limits = limits
    const heap = `--max-old-space-size=${limits.memoryMiB}`
    this.#child = spawn(process.execPath, [heap, shippedFiles.submitterHost, entry], {
      cwd: '/',
      // The agent's own variables can hold a join token or a password.
      env: Object.fromEntries(Object.entries(process.env).filter(([key]) => !key.startsWith('SUBMARINE_'))),
      detached: true,
      stdio: ['ignore', 'ignore', 'ignore', 'pipe'],
    })
    this.#child.on('error', (error) => this.kill(`did not start: ${error.message}`))
    this.#child.on('exit', (code, signal) => this.kill(`crashed (${signal ?? `exit code ${code}`})`))
    this.#channel = this.#child.stdio?.[3] as Socket | undefined
    this.#channel?.setEncoding('utf8').on('data', (text: string) => this.#read(text))
    this.#channel?.on('error', () => undefined)
    // If the host runs out of memory between two checks, the kernel kills this process first.
    writeFile(`/proc/${this.#child.pid}/oom_score_adj`, '1000').catch(() => undefined)
  }

  async call<Result>(method: Method, argument?: unknown, onStep?: (step: string) => void): Promise<Result> {
    if (this.ended) throw new Error(this.ended)
    const id = ++this.#lastId
    const ms = method === 'check' ? this.#limits.checkMs : this.#limits.callMs
    const timer = setTimeout(() => this.kill(`did not answer "${method}" within ${ms / 1000} seconds`), ms)
    let steps = 0
    const { result, error, permanent } = await new Promise<z.output<typeof Reply>>((resolve) => {
      this.#calls.set(id, (reply) => {
        if (reply.step === undefined) resolve(reply)
        else if (++steps > this.#limits.steps) this.kill('sent too many progress messages')
        else onStep?.(reply.step)
      })
      this.#channel?.write(`${JSON.stringify({ id, method, argument })}\n`)
    })
    clearTimeout(timer)
    this.#calls.delete(id)
    this.#usedAt = performance.now()
    if (error !== undefined) throw Object.assign(new Error(error), { permanent })
    return result as Result
  }

  /** Ends the process and its children, and fails the calls in progress. */
  kill(why = 'was stopped'): void {
    if (this.ended) return
    this.ended = `The submitter ${this.#name} ${why}.`
    clearInterval(this.#watch)
    this.#channel?.destroy()
    this.#partial = ''
    for (const [id, answer] of this.#calls) answer({ id, error: this.ended })
    try {
      if (this.#child.pid) process.kill(-this.#child.pid, 'SIGKILL')
    } catch {
      // The process group is already empty.
    }
  }

  #read(text: string): void {
    const { replyMiB } = this.#limits
    this.#partial += text
    if (this.#partial.length > replyMiB << 20) return this.kill(`sent a reply of more than ${replyMiB} MiB`)
    if (!text.includes('\n')) return
    const lines = this.#partial.split('\n')
    this.#partial = lines.pop() ?? ''
    try {
      for (const line of lines) {
        const reply = Reply.parse(JSON.parse(line))
        const answer = this.#calls.get(reply.id)
        if (!answer) return this.kill(reply.error ? `crashed: ${reply.error}` : 'sent an unexpected message')
        answer(reply)
      }
    } catch {
      this.kill('sent an invalid message')
    }
  }

  /** The heap limit does not cover buffers, so the resident size is checked too. */
  async #checkUse(): Promise<void> {
    const { memoryMiB, idleMs } = this.#limits
    const status = await readFile(`/proc/${this.#child.pid}/status`, 'utf8').catch(() => '')
    if (Number(/VmRSS:\s*(\d+)/.exec(status)?.[1]) > memoryMiB << 10)
      this.kill(`used more than ${memoryMiB} MiB of memory`)
    if (!this.#calls.size && performance.now() - this.#usedAt > idleMs) this.kill()
  }
}
