// Replaces the clocks, timers, random numbers and file calls of this process, so that the real store runs deterministically.
// Files are real, but every call is synchronous. Code outside a context of the scheduler is not affected.
import childProcess from 'node:child_process'
import crypto from 'node:crypto'
import fs from 'node:fs'
import fsPromises from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { Readable } from 'node:stream'
import timers from 'node:timers/promises'
import { promisify } from 'node:util'
import { type Context, contexts, pausePoint } from './scheduler.ts'

type Call = (...args: unknown[]) => unknown
type Replacement = (context: Context, ...args: never[]) => unknown

/** Must be called before the product is loaded, because modules keep references to some of these functions. */
export function replaceHost(): void {
  replaceTime()
  replaceFileCalls()
  const randomBytes = ({ scheduler }: Context, size: number) =>
    Buffer.from(Array.from({ length: size }, () => scheduler.rng.int(256)))
  const randomUUID = (context: Context) =>
    randomBytes(context, 16)
      .toString('hex')
      .replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
  replace(crypto, {
    randomBytes,
    randomUUID,
    randomInt: ({ scheduler }, max: number) => scheduler.rng.int(max),
  })
  replace(globalThis.crypto, { randomUUID })
  syncBuiltinESMExports()
}

function replace(target: object, replacements: Record<string, Replacement>): void {
  for (const [name, replacement] of Object.entries(replacements)) {
    const real = Reflect.get(target, name) as Call
    const call = (...args: never[]) => {
      const context = contexts.getStore()
      return context ? replacement(context, ...args) : real.apply(target, args)
    }
    Reflect.set(target, name, call)
  }
}

function startTimer(context: Context, wake: () => void, ms = 0) {
  const { scheduler } = context
  const waiter = { context, wake }
  const timer = {
    refresh: () => scheduler.timers.set(waiter, scheduler.now + ms),
    unref: () => timer,
    [Symbol.dispose]: () => void scheduler.timers.delete(waiter),
  }
  timer.refresh()
  return timer
}

function replaceTime(): void {
  const clear = (_: Context, timer?: Disposable) => timer?.[Symbol.dispose]()
  replace(globalThis, {
    setTimeout: startTimer,
    // Intervals only report progress and expire idle uploads. Some are shared by all agents of a process.
    setInterval: (context) => startTimer(context, () => undefined, Infinity),
    clearTimeout: clear,
    clearInterval: clear,
  })
  replace(timers, {
    setImmediate: () => pausePoint('yield'),
    setTimeout: (context, ms: number, value: unknown, { signal }: { signal?: AbortSignal } = {}) =>
      new Promise((resolve, reject) => {
        signal?.throwIfAborted()
        startTimer(context, () => resolve(value), ms)
        signal?.addEventListener('abort', () => reject(signal.reason as Error))
      }),
  })
  replace(AbortSignal, {
    timeout(context, ms: number) {
      const controller = new AbortController()
      startTimer(context, () => controller.abort(new DOMException('Timed out.', 'TimeoutError')), ms)
      return controller.signal
    },
  })
  replace(performance, { now: ({ scheduler, agent }) => scheduler.now - agent.startedAt })
  replace(Date, { now: ({ agent }) => agent.wallClock() })
  globalThis.Date = new Proxy(Date, {
    construct: (real, args) => Reflect.construct(real, args.length ? args : [Date.now()]) as Date,
  })
}

const blobIn = (file: unknown) => /\/blobs\/[0-9a-f]{2}\/([0-9a-f]{64})$/.exec(String(file))?.[1]
const syncCall = (name: string) => Reflect.get(fs, `${name}Sync`) as Call
/** The order of a directory differs between file systems. */
const sorted = <T extends string | fs.Dirent>(entries: T[]) =>
  entries.sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))
const nameOf = (entry: string | fs.Dirent) => String(typeof entry === 'string' ? entry : entry.name)

function replaceFileCalls(): void {
  const { rmSync } = fs
  const changes = ['rename', 'link', 'rm', 'appendFile', 'writeFile']
  const others = 'chmod lchown lstat lutimes mkdir readFile readlink rmdir stat statfs symlink unlink utimes'
  for (const name of [...changes, ...others.split(' ')])
    replace(fsPromises, {
      [name]: async (_: Context, ...args: unknown[]) => {
        const blob = blobIn(args[0])?.slice(0, 6)
        if (blob ?? changes.includes(name)) await pausePoint(`${name} ${blob ?? 'a file'}`)
        return syncCall(name)(...args)
      },
    })
  replace(fsPromises, {
    open: openFile,
    async readdir(_, directory: string, options: { withFileTypes: true }) {
      if (directory.endsWith('/blobs')) await pausePoint('list the blobs')
      return sorted(fs.readdirSync(directory, options))
    },
    opendir: async (_, directory: string, options?: { encoding: 'utf8' }) =>
      sorted(fs.readdirSync(directory, { ...options, withFileTypes: true })),
  })
  replace(fs, {
    // Only a crash of the host would lose unflushed writes, and that is not simulated.
    fsyncSync: () => undefined,
    close: (_, fd: number, done: () => void) => process.nextTick(done, fs.closeSync(fd)),
    createReadStream: (
      _,
      file: string,
      { start = 0, end = Infinity }: { start?: number; end?: number } = {},
    ) =>
      Readable.from(
        (function* () {
          yield fs.readFileSync(file).subarray(start, end + 1)
        })(),
        { objectMode: false },
      ),
    rmSync(context, file: string, options: fs.RmOptions) {
      rmSync(file, options)
      const blob = blobIn(file)
      if (blob) context.scheduler.onBlobDeleted(blob, context)
    },
  })
  const execFile = async (program: string, args: string[]) => {
    if (program !== 'rm') throw new Error(`The simulation cannot run ${program}.`)
    rmSync(args.at(-1) ?? '', { recursive: true, force: true })
  }
  Reflect.set(
    childProcess,
    'execFile',
    Object.assign(childProcess.execFile.bind(null), { [promisify.custom]: execFile }),
  )
}

/** Returns the part of a FileHandle that the store uses. Each flush is a pause point, so crashes fall between durable steps. */
async function openFile({ agent }: Context, file: string, flags = 'r', mode?: number) {
  const blob = blobIn(file)
  if (blob) await pausePoint(`open ${blob.slice(0, 6)}`)
  const fd = fs.openSync(file, flags, mode)
  const close = () => void (agent.descriptors.delete(close) && fs.closeSync(fd))
  agent.descriptors.add(close)
  const withFd =
    (name: string) =>
    async (...args: unknown[]) =>
      syncCall(name)(fd, ...args)
  return {
    fd,
    stat: withFd('fstat'),
    chmod: withFd('fchmod'),
    chown: withFd('fchown'),
    utimes: withFd('futimes'),
    truncate: withFd('ftruncate'),
    writeFile: withFd('writeFile'),
    read: async (...args: unknown[]) => ({ bytesRead: syncCall('read')(fd, ...args), buffer: args[0] }),
    write: async (...args: unknown[]) => ({ bytesWritten: syncCall('write')(fd, ...args) }),
    sync: () => pausePoint('flush'),
    datasync: () => pausePoint('flush'),
    close: async () => close(),
    [Symbol.asyncDispose]: async () => close(),
  }
}
