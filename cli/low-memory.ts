import { availableParallelism } from 'node:os'
import { bulkBufferFlags } from '../client/transfer/bulk-buffers.ts'

/** The size of V8's young generation, in MiB. A small one costs little time and saves tens of MiB on every node. */
export const youngGenerationMiB = 2

export const lowMemoryFlags = [
  `--max-semi-space-size=${youngGenerationMiB}`,
  // On a host with a lot of memory, V8 otherwise grows the heap to four times the live size and never shrinks it.
  '--heap-growing-percent=25',
  // Pretenuring treats all objects of an allocation site as long-lived, which triples the number of full
  // collections.
  '--no-allocation-site-pretenuring',
  ...bulkBufferFlags,
  // On a small host, Node's four compiler and GC threads would compete with the agent's event loop.
  `--v8-pool-size=${Math.min(4, Math.max(1, availableParallelism() - 1))}`,
]
export const lowMemoryEnvironment = {
  // glibc keeps freed memory in an arena for each thread; Node's threads leave it there.
  MALLOC_ARENA_MAX: '1',
  // By default both thresholds grow to the largest freed block, so the 19 MiB of a password hash is never
  // returned.
  MALLOC_MMAP_THRESHOLD_: `${2 << 20}`,
  MALLOC_TRIM_THRESHOLD_: `${4 << 20}`,
  // Flushing or deleting a large file occupies a thread for seconds, and Raft's log needs one at any time.
  UV_THREADPOOL_SIZE: '32',
}

/**
 * Re-executes this process with settings that reduce memory use and can only be set at startup. The pid, terminal
 * and arguments stay the same. Returns if the settings are already in effect or exec is unavailable.
 */
export function restartWithLowMemory(): void {
  shrinkBufferPools()
  const { execPath, execArgv, argv, env } = process
  if (
    !process.execve ||
    process.platform !== 'linux' ||
    lowMemoryFlags.every((flag) => execArgv.includes(flag))
  )
    return
  process.execve(execPath, [execPath, ...execArgv, ...lowMemoryFlags, ...argv.slice(1)], {
    ...env,
    ...lowMemoryEnvironment,
  })
}

/** Shrinks Node's buffer pools from 64 KiB, because one long-lived buffer retains its whole pool. */
export function shrinkBufferPools(): void {
  Buffer.poolSize = 8192
}
