/**
 * Without this flag, the V8 of Node 26 collects the whole heap after every 64 MiB of new buffers, which takes longer than
 * transferring them. Other versions and Electron may not know the flag.
 */
export const bulkBufferFlags =
  process.version.startsWith('v26.') && !process.versions['electron']
    ? ['--external-memory-accounted-in-global-limit']
    : []

/** Prepares this process for a transfer of this many bytes. */
export function expectTransfer(bytes: number): void {
  if (bytes >= 128 * 1024 ** 2)
    for (const flag of bulkBufferFlags) process.getBuiltinModule('v8').setFlagsFromString(flag)
}
