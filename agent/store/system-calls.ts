// Linux system calls that Node lacks. Without Koffi's binding, the callers copy files in JavaScript.
import { channel } from 'node:diagnostics_channel'
import { readdirSync, readFileSync } from 'node:fs'
import type { FileHandle } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { constants } from 'node:os'
import { getSystemErrorName, promisify } from 'node:util'
import type * as Koffi from 'koffi'
import { shippedFiles } from '../daemon/shipped-files.ts'

/** From fcntl.h. They are the same on x64 and arm64. */
const command = { setFlags: 2, setSignal: 10, setLease: 1024 }
const closeOnExecFlag = 1
const lease = { read: 0, none: 2 }
/** From unistd.h and close_range.h. */
const closeRange = { call: 436, onExec: 4, last: 0xffffffff }
/** From mman.h. Only pages that are used get locked, so the process does not grow. */
const lockOnFault = 1

type Call = (...args: unknown[]) => number

function load() {
  try {
    const koffi = createRequire(import.meta.url)(shippedFiles.koffi) as typeof Koffi
    const libc = koffi.load('libc.so.6')
    const copy = libc.func('long copy_file_range(int, int64_t *, int, int64_t *, size_t, unsigned int)')
    return {
      errno: () => koffi.errno(),
      fcntl: libc.func('int fcntl(int, int, ...)') as Call,
      listAttributes: libc.func('long flistxattr(int, void *, size_t)') as Call,
      syscall: libc.func('long syscall(long, ...)') as Call,
      lock: libc.func('int mlock2(uintptr_t, size_t, unsigned int)') as Call,
      copy: promisify(copy.async) as (...args: unknown[]) => Promise<number>,
    }
  } catch (error) {
    process.emitWarning(`Large outputs are copied instead of linked: ${(error as Error).message}`)
    return false
  }
}

let loaded: ReturnType<typeof load> | undefined
const libc = () => (loaded ??= load())

/**
 * Returns false if the kernel shows that no process has the file open or mapped for writing. Only then does it grant a
 * read lease (fcntl(2)). The handle must be read-only.
 */
export const mayHaveWriter = (file: FileHandle): boolean =>
  takeLease(file) !== 'granted' || !releaseLease(file)

/** Takes a read lease, which delays programs that open the file for writing. `busy` means that one has it open. */
export function takeLease({ fd }: FileHandle): 'granted' | 'busy' | 'unsupported' {
  const calls = libc()
  // A writer that arrives during the lease causes a signal. The default, SIGIO, would end this process.
  if (!calls || calls.fcntl(fd, command.setSignal, 'int', constants.signals.SIGURG) !== 0)
    return 'unsupported'
  if (calls.fcntl(fd, command.setLease, 'int', lease.read) === 0) return 'granted'
  return calls.errno() === constants.errno.EAGAIN ? 'busy' : 'unsupported'
}

/** Returns false if the handle had no lease. */
export function releaseLease({ fd }: FileHandle): boolean {
  const calls = libc()
  return calls && calls.fcntl(fd, command.setLease, 'int', lease.none) === 0
}

/**
 * Keeps child processes from inheriting any descriptor after stderr (close_range(2)). Before Linux 5.11, each needs a
 * call of its own, so that happens just before this thread's next asynchronous spawn. Not for worker threads: ending one
 * while it loads Koffi aborts Node.
 */
export function closeAllOnExec(): void {
  const calls = process.platform === 'linux' && libc()
  const { call, last, onExec } = closeRange
  if (!calls || calls.syscall(call, 'uint', 3, 'uint', last, 'uint', onExec) === 0) return
  spawning.unsubscribe(markEach)
  spawning.subscribe(markEach)
}

/** Node publishes here when it creates a ChildProcess, before the fork. */
const spawning = channel('child_process')

function markEach(): void {
  const calls = libc()
  try {
    for (const fd of readdirSync('/proc/self/fd').map(Number))
      if (calls && fd > 2) calls.fcntl(fd, command.setFlags, 'int', closeOnExecFlag)
    spawning.unsubscribe(markEach)
  } catch {
    // Without a free descriptor, the spawn fails too. The next one tries again.
  }
}

/** Whether a file has an ACL or attributes of a user, which every link to it would share. */
export function hasAttributes({ fd }: FileHandle): boolean {
  const calls = libc()
  const names = Buffer.alloc(64 * 1024)
  if (calls && calls.listAttributes(fd, null, 0) <= 0) return false
  const length = calls ? calls.listAttributes(fd, names, names.length) : -1
  return length < 0 || /(^|\0)(user|system)\./.test(names.toString('latin1', 0, length))
}

/**
 * Copies up to `bytes` at the offset `at` inside the kernel, as a reflink where the file system has them. Returns the
 * number of bytes copied, or 0 after any failure.
 */
export async function copyRange(
  from: FileHandle,
  to: FileHandle,
  at: number,
  bytes: number,
): Promise<number> {
  const calls = libc()
  return calls ? Math.max(0, await calls.copy(from.fd, [at], to.fd, [at], bytes, 0)) : 0
}

/**
 * Keeps the used parts of Node and its libraries in memory (mlock(2)). A large checkpoint can push them out of the page
 * cache, and Raft's thread would then wait for the busy disk. Without root, the kernel refuses the larger ones.
 */
export function lockProgramInMemory(): void {
  const calls = process.platform === 'linux' && libc()
  if (!calls) return
  const mappings = readFileSync('/proc/self/maps', 'utf8').matchAll(/^(\w+)-(\w+) r..p .* \//gm)
  for (const [, from, to] of mappings)
    calls.lock(BigInt(`0x${from}`), BigInt(`0x${to}`) - BigInt(`0x${from}`), lockOnFault)
}

/** Makes a system call for which older versions of glibc have no function. Throws an Error with the name of errno. */
export function systemCall(number: number, ...values: (number | string | BigUint64Array)[]): number {
  const calls = libc()
  if (!calls) throw new Error('ENOSYS')
  const typeOf = (value: unknown) =>
    typeof value === 'number' ? 'long' : typeof value === 'string' ? 'str' : 'void *'
  const result = calls.syscall(number, ...values.flatMap((value) => [typeOf(value), value]))
  if (result < 0) throw new Error(getSystemErrorName(-calls.errno()))
  return result
}
