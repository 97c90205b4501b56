import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { appendFile, mkdir, readdir, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { message, render } from '../../../contract/messages/cluster.ts'
import type { Log } from '../../daemon/log.ts'
import type { AuditNote } from '../../state/audit/commands.ts'
import { whenAbsent } from '../../store/disk.ts'

/** The rate limit in lines: the burst size, and the refill per second. */
const burst = 200
const perSecond = 5
const mostFiles = 500
const mostBytes = 64 * 1024 ** 2

interface Options {
  readonly folder: string
  readonly node: string
  readonly propose: (note: AuditNote) => Promise<unknown>
  readonly log: Log
  readonly now?: () => number
}

/**
 * Records denied anonymous requests in local files, at a limited rate, because a port scanner causes many. Each hour
 * the file's digest is written to the audit log, which makes the file tamper-evident.
 */
export class AnonymousDenials {
  readonly #options: Options
  readonly #now: () => number
  readonly #timer: NodeJS.Timeout
  readonly #file: string
  #allowance = burst
  #refilled: number
  #dropped = 0
  #lines: string[] = []
  #writing: Promise<void> = Promise.resolve()

  constructor(options: Options) {
    this.#options = options
    this.#now = options.now ?? Date.now
    this.#refilled = this.#now()
    this.#file = join(options.folder, 'refused.jsonl')
    this.#timer = setInterval(() => void this.seal(), 3_600_000).unref()
  }

  add(note: AuditNote): void {
    const now = this.#now()
    this.#allowance = Math.min(
      burst,
      this.#allowance + (Math.max(0, now - this.#refilled) / 1000) * perSecond,
    )
    this.#refilled = now
    if (this.#allowance < 1) return void this.#dropped++
    this.#allowance--
    const { at, address, action, code, text } = note
    const left_out = this.#dropped ? { left_out: this.#dropped } : {}
    this.#dropped = 0
    this.#lines.push(
      JSON.stringify({ at, address, action, code, message: text && render(text), ...left_out }) + '\n',
    )
    if (this.#lines.length === 1) void this.#then(() => this.#write())
  }

  /** Closes the current file and writes its digest to the audit log. */
  seal(): Promise<void> {
    return this.#then(async () => {
      await this.#write()
      const { folder, node, propose } = this.#options
      const found = await stat(this.#file).catch(whenAbsent)
      if (!found?.size) return
      const { sha256, lines } = await digestOf(this.#file)
      const at = new Date(this.#now()).toISOString()
      const name = `refused-${at.replaceAll(/[:.]/g, '-')}.jsonl`
      // Record the digest first. Without a leader, the file stays open and is sealed an hour later.
      await propose({
        at,
        actor: `node:${node}`,
        token: null,
        address: null,
        request: null,
        action: 'audit.seal',
        object: { kind: 'node', id: node },
        decision: 'allowed',
        code: null,
        count: 1,
        after: sha256,
        text: message('audit.sealed', { lines, file: name }),
      })
      await rename(this.#file, join(folder, name))
      await this.#forgetOld()
    })
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
    await this.#then(() => this.#write())
  }

  #then(act: () => Promise<void>): Promise<void> {
    this.#writing = this.#writing.then(act).catch((error: unknown) => {
      this.#options.log.warn({ err: error }, 'failed to record denied requests')
    })
    return this.#writing
  }

  async #write(): Promise<void> {
    const lines = this.#lines.splice(0)
    if (!lines.length) return
    await mkdir(this.#options.folder, { recursive: true, mode: 0o700 })
    await appendFile(this.#file, lines.join(''), { mode: 0o600 })
  }

  async #forgetOld(): Promise<void> {
    const { folder } = this.#options
    const names = (await readdir(folder))
      .filter((name) => name.startsWith('refused-'))
      .toSorted()
      .reverse()
    let bytes = 0
    for (const [at, name] of names.entries()) {
      bytes += (await stat(join(folder, name))).size
      if (at >= mostFiles || bytes > mostBytes) await rm(join(folder, name))
    }
  }
}

async function digestOf(path: string): Promise<{ sha256: string; lines: number }> {
  const hash = createHash('sha256')
  let lines = 0
  for await (const chunk of createReadStream(path) as AsyncIterable<Buffer>) {
    hash.update(chunk)
    for (const byte of chunk) if (byte === 0x0a) lines++
  }
  return { sha256: hash.digest('hex'), lines }
}
