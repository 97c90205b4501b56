import { availableParallelism } from 'node:os'

/** Young objects of the agent seldom live: a small nursery costs little time and spares tens of MiB on every node. */
export const nurseryMiB = 2

export const leanFlags = [
  `--max-semi-space-size=${nurseryMiB}`,
  // Where a host has much memory V8 lets the heap grow to four times what lives, in sudden steps, and keeps it.
  '--heap-growing-percent=25',
  // Where lasting objects were made once, V8 takes all later ones for old: three times as many full collections.
  '--no-allocation-site-pretenuring',
  // On a small host Node's four threads that compile and collect would take the core of the agent's loop.
  `--v8-pool-size=${Math.min(4, Math.max(1, availableParallelism() - 1))}`,
]
export const leanEnvironment = {
  // glibc keeps freed memory in an arena for each thread; Node's threads leave it there.
  MALLOC_ARENA_MAX: '1',
  // Left alone, both follow the largest block ever freed: the 19 MiB of a password's hash would then stay for good.
  MALLOC_MMAP_THRESHOLD_: `${2 << 20}`,
  MALLOC_TRIM_THRESHOLD_: `${4 << 20}`,
}

/**
 * Go on as a process that takes less memory: the same pid, terminal and arguments, on the same Node with other settings.
 * They can only be given at the start. Returns where that is done already, or cannot be.
 */
export function becomeLean(): void {
  smallPools()
  const { execPath, execArgv, argv, env } = process
  if (!process.execve || process.platform !== 'linux' || leanFlags.every((flag) => execArgv.includes(flag)))
    return
  process.execve(execPath, [execPath, ...execArgv, ...leanFlags, ...argv.slice(1)], {
    ...env,
    ...leanEnvironment,
  })
}

/** Small buffers share pools of Node's, 64 KiB each: one that lives long keeps all of its pool, so pools are small here. */
export function smallPools(): void {
  Buffer.poolSize = 8192
}
