import { once } from 'node:events'
import { realpath } from 'node:fs/promises'
import path from 'node:path'
import { PassThrough } from 'node:stream'
import type { Client } from '../../contract/api/client.ts'
import type { Task } from '../../contract/api/objects.ts'
import { ShellConnection } from '../../contract/api/shell-client.ts'
import { UsageError } from '../failure.ts'
import { extract } from './extract.ts'
import { pack } from './pack.ts'
import type { Tally } from './tally.ts'

const { posix } = path
const requestBytes = 512 * 1024
const mostLinks = 8

/** Whether a path stands for the contents of a directory, as `DIR/.` does. */
export const meansContents = (given: string): boolean => /(^|\/)\.{1,2}\/*$|^\/*$/.test(given)

/** Copies files to and from a running task, by running tar there as the task's user. */
export class TaskFiles {
  readonly #client: Client
  readonly #task: Task
  readonly #tally: Tally
  readonly #signal: AbortSignal

  constructor(client: Client, task: Task, tally: Tally, signal: AbortSignal) {
    this.#client = client
    this.#task = task
    this.#tally = tally
    this.#signal = signal
  }

  /** Copies a local path to the task. Returns false if tar reported errors. */
  async upload(source: string, contentsOnly: boolean, target: string): Promise<boolean> {
    const real = await realpath(source)
    const own = contentsOnly ? '.' : path.basename(source)
    const probe = await this.#tar(['-cf', '/dev/null', '--no-recursion', '-C', target, '.'], { quiet: true })
    // `NEW/` means a new directory that the copy goes into.
    const inside = target.endsWith('/') && !contentsOnly ? `/${own}` : ''
    const [directory, name] =
      probe === 0 ? [target, own] : [posix.dirname(target), posix.basename(target) + inside]
    const input = pack(real, name, this.#tally)
    return (await this.#tar(['-xpf', '-', '--no-same-owner', '-C', directory], { input })) === 0
  }

  /** Copies a path of the task to this machine, following it if it is a symlink. Returns false if tar reported errors. */
  async download(source: string, destination: string): Promise<boolean> {
    for (let at = source, links = 0; links <= mostLinks; links++) {
      const [directory, top] = meansContents(at)
        ? [at || '.', '.']
        : [posix.dirname(at), `./${posix.basename(at)}`]
      const result: { link?: string | undefined } = {}
      const read = async (archive: AsyncIterable<Buffer>) => {
        result.link = await extract(archive, { top, destination, tally: this.#tally })
      }
      const code = await this.#tar(['-cf', '-', '--numeric-owner', '-C', directory, top], { read })
      // GNU tar exits with 1 if a file changed while it was read. It has printed a warning.
      if (result.link === undefined) return code <= 1
      at = result.link.startsWith('/') ? result.link : `${directory}/${result.link}`
    }
    throw new UsageError(`Cannot copy ${source}: too many levels of symlinks.`)
  }

  /** Runs tar and returns its exit code. Its error messages are printed. */
  async #tar(command: string[], { input, read, quiet }: Streams): Promise<number> {
    const shell = new ShellConnection({
      client: this.#client,
      experiment: this.#task.workload,
      task: this.#task.id,
    })
    await shell.open({ program: 'tar', command })
    const failed = new AbortController()
    const signal = AbortSignal.any([failed.signal, this.#signal])
    const output = new PassThrough({ highWaterMark: requestBytes })
    signal.addEventListener('abort', () => shell.leave())
    const reading = receive(output, read)
    const sending = input && send(shell, input, signal)
    for (const side of [reading, sending])
      side?.catch((error: unknown) => !output.writableEnded && failed.abort(error))
    let errors = ''
    try {
      this.#signal.throwIfAborted()
      const { exit_code: code, reason } = await shell.follow(async (stream, bytes) => {
        if (stream === 'stderr')
          errors = quiet ? '' : this.#showErrors(errors + Buffer.from(bytes).toString())
        else if (!output.write(bytes)) await once(output, 'drain', { signal })
      })
      signal.throwIfAborted()
      if (reason) throw new Error(`The copy was interrupted. ${reason.message}`)
      output.end()
      // After an error, tar's own message says more than an archive that is cut off.
      await (code === 0 || code === 1 ? reading : reading.catch(() => undefined))
      return code ?? 2
    } catch (error) {
      throw signal.aborted ? (signal.reason as Error) : error
    } finally {
      output.end()
      failed.abort()
      await shell.close()
      await reading.catch(() => undefined)
    }
  }

  /** Prints whole lines, and returns the rest. */
  #showErrors(text: string): string {
    const lines = text.split('\n')
    const rest = lines.pop() ?? ''
    for (const line of lines)
      if (!/Exiting with failure|not recoverable/.test(line))
        this.#tally.warn(line.replace(/^\S*tar: (\.\/)?/, ''))
    return rest.slice(0, 8192)
  }
}

interface Streams {
  readonly input?: AsyncIterable<Buffer>
  readonly read?: (archive: AsyncIterable<Buffer>) => Promise<void>
  readonly quiet?: boolean
}

/** Passes tar's output to `read`, and then discards the padding that follows the archive. */
async function receive(output: PassThrough, read: Streams['read']): Promise<void> {
  const archive = output.iterator() as AsyncIterable<Buffer>
  await read?.(archive)
  for await (const _ of archive);
}

/** Each request waits for the previous one, so small files are sent together. */
async function send(
  shell: ShellConnection,
  input: AsyncIterable<Buffer>,
  signal: AbortSignal,
): Promise<void> {
  let parts: Buffer[] = []
  let size: number = 0
  for await (const part of input) {
    signal.throwIfAborted()
    parts.push(part)
    if ((size += part.length) < requestBytes) continue
    await shell.send(Buffer.concat(parts))
    ;[parts, size] = [[], 0]
  }
  await shell.send(Buffer.concat(parts))
  await shell.endInput()
}
