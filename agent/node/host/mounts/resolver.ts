import { spawn } from 'node:child_process'
import { realpath } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import pLimit, { type LimitFunction } from 'p-limit'
import { isWithin, systemDirectories } from '../../../../contract/index.ts'
import { shippedFiles } from '../../../daemon/shipped-files.ts'
import { aliasesOf, readMounts } from '../../../store/data-directory/mount-table.ts'
import { readLayout } from '../../../store/data-directory/store-directory.ts'
import { unlessAborted } from '../../../store/peer-io.ts'
import type { PathRequest, PathResult, WalkerInput, WalkerLine } from './walker.ts'

/** `data` is the range that a request for a model asked for. */
type Resolved = PathResult & { readonly data?: Buffer }

/** How long a path that did not respond is not tried again, in multiples of the timeout. */
const restTimeouts = 3

/** Resolves host paths in a child process, so that a dead network file system never blocks the agent. */
export class PathResolver {
  readonly #dataDir: string | undefined
  readonly #timeoutMs: number
  /** Paths at which a child process got stuck. */
  readonly #stuck = new Set<string>()
  /** Commands on volumes and checks of models can take long, so they have processes of their own. */
  readonly #slots = { walks: pLimit(4), commands: pLimit(8), models: pLimit(8) }
  /** By kind and UID. Users can make their commands and models slow, so each gets only some of the slots. */
  readonly #ownerSlots = new Map<string, LimitFunction>()

  /** No path may overlap `dataDir`, or show its store directory. `timeoutMs` applies to each component of a path. */
  constructor(dataDir?: string, timeoutMs = 10_000) {
    this.#dataDir = dataDir
    this.#timeoutMs = timeoutMs
  }

  /** Returns a result for each request, in order. Throws if the child process fails or `signal` aborts. */
  async resolve(requests: readonly PathRequest[], signal: AbortSignal): Promise<Resolved[]> {
    const forbidden = [...systemDirectories, ...(this.#dataDir ? [await realpath(this.#dataDir)] : [])]
    const results = new Map<PathRequest, Resolved>()
    const isOpen = (one: PathRequest) =>
      !results.has(one) &&
      ![...this.#stuck].some((stuck) => isWithin(one.path, stuck) || (one.model && stuck === `${one.path}:`))
    const walk = async () => {
      for (let open = requests.filter(isOpen); open.length; open = open.filter(isOpen)) {
        signal.throwIfAborted()
        const answers = await this.#run({ requests: open, forbidden, hidden: await this.#hidden() }, signal)
        for (const [at, request] of open.entries()) if (answers[at]) results.set(request, answers[at])
      }
    }
    if (requests.some(isOpen)) await unlessAborted(this.#inSlot(requests, walk), signal)
    signal.throwIfAborted()
    return requests.map((request) => results.get(request) ?? { status: 'unresponsive' })
  }

  /** A move creates a second store directory while the agent runs, so the layout is read each time. */
  async #hidden(): Promise<WalkerInput['hidden']> {
    if (!this.#dataDir) return []
    const { store, copy } = await readLayout(this.#dataDir)
    const stores = [store, copy].flatMap((one) => one?.path ?? [])
    const mounts = stores.length ? await readMounts() : []
    return stores.flatMap((of) => aliasesOf(mounts, of).map((path) => ({ path, of })))
  }

  #inSlot(requests: readonly PathRequest[], walk: () => Promise<void>): Promise<void> {
    const owner = requests.find(({ volume }) => volume?.command)?.volume?.owner
    const reader = requests.find(({ model }) => model)?.user?.uid
    if ((owner ?? reader) === undefined) return this.#slots.walks(walk)
    const kind = owner === undefined ? 'models' : 'commands'
    const key = `${kind}:${owner ?? reader}`
    const own = this.#ownerSlots.get(key) ?? pLimit(2)
    this.#ownerSlots.set(key, own)
    return own(() => this.#slots[kind](walk))
  }

  /** Returns the results up to the first request that gets stuck. */
  #run(input: WalkerInput, signal: AbortSignal): Promise<Resolved[]> {
    const child = spawn(process.execPath, [shippedFiles.pathWalker], {
      env: { PATH: process.env['PATH'] ?? '/usr/bin:/bin' },
      stdio: ['pipe', 'pipe', 'ignore'],
      // A process group of its own lets its commands be killed with it.
      detached: true,
    })
    const kill = () => {
      try {
        if (child.pid) process.kill(-child.pid, 'SIGKILL')
      } catch {
        // It has ended already.
      }
    }
    signal.addEventListener('abort', kill)
    child.stdin.on('error', () => undefined).end(JSON.stringify(input))
    const { promise, resolve, reject } = Promise.withResolvers<Resolved[]>()
    const results: Resolved[] = []
    const chunks: Buffer[] = []
    let timer: NodeJS.Timeout | undefined
    let hasGivenUp = false
    const giveUp = (at: string) => {
      hasGivenUp = true
      this.#stuck.add(at)
      // A process that cannot be killed keeps its path blocked, so such processes do not pile up.
      const unblock = () => this.#stuck.delete(at)
      child.once('close', () => setTimeout(unblock, restTimeouts * this.#timeoutMs).unref())
      kill()
      resolve(results)
    }
    createInterface(child.stdout).on('line', (text) => {
      // A process that was killed may leave half a line.
      if (signal.aborted || hasGivenUp) return
      const line = JSON.parse(text) as WalkerLine
      clearTimeout(timer)
      if ('at' in line) timer = setTimeout(giveUp, this.#timeoutMs, line.at)
      else results.push(chunks.length ? { ...line, data: Buffer.concat(chunks.splice(0)) } : line)
      if ('at' in line && line.base64) chunks.push(Buffer.from(line.base64, 'base64'))
    })
    child.on('error', reject).on('close', (code) => {
      if (code === 0) resolve(results)
      else reject(new Error(`the check of host paths failed with exit code ${code}`))
    })
    return promise.finally(() => {
      clearTimeout(timer)
      signal.removeEventListener('abort', kill)
    })
  }
}
