import type { ContainerStats } from 'dockerode'
import type { TaskCounters } from '../../attempt/runtime.ts'

type Stats = Partial<Pick<ContainerStats, 'cpu_stats' | 'memory_stats' | 'networks' | 'blkio_stats'>>

/** Returns the resource counters of a container, with cgroup v1 or v2. Returns undefined if it has exited. */
export function countersOf({
  cpu_stats,
  memory_stats,
  networks,
  blkio_stats,
}: Stats): TaskCounters | undefined {
  const cpu = cpu_stats?.cpu_usage?.total_usage
  const memory = memory_stats?.usage
  if (!cpu || !memory) return undefined
  // Inactive page cache is reclaimable, so it does not count as used memory.
  const files = memory_stats.stats as
    Partial<Record<`${'total_' | ''}${'in' | ''}active_file`, number>> | undefined
  const cached = files?.total_inactive_file ?? files?.inactive_file ?? 0
  const links = networks ? Object.values(networks) : undefined
  const io = blkio_stats?.io_service_bytes_recursive as
    readonly { readonly op: string; readonly value: number }[] | null | undefined
  const bytes = (op: string) =>
    io?.filter((one) => one.op.toLowerCase() === op).reduce((sum, { value }) => sum + value, 0)
  const read = bytes('read')
  const written = bytes('write')
  return {
    cpuSeconds: cpu / 1e9,
    memory: Math.max(0, memory - cached),
    activeCache: files?.total_active_file ?? files?.active_file,
    ...pagingOf(memory_stats),
    ...(links
      ? {
          received: links.reduce((sum, { rx_bytes }) => sum + rx_bytes, 0),
          sent: links.reduce((sum, { tx_bytes }) => sum + tx_bytes, 0),
        }
      : {}),
    ...(read === undefined ? {} : { read }),
    ...(written === undefined ? {} : { written }),
  }
}

const pageBytes = 4096

/** At the memory limit the page cache stops growing, so reclaimed pages count too. */
function pagingOf({ stats, max_usage, limit }: ContainerStats['memory_stats']) {
  const { file, pgsteal = 0, total_cache, total_pgpgout }: Partial<Record<string, number>> = { ...stats }
  if (file !== undefined) return { pagedIn: file + pgsteal * pageBytes }
  // Version 1 counts folios of any size, and does not tell reclaimed ones from freed ones.
  return { pagedIn: total_cache, evictions: max_usage >= 0.95 * limit ? total_pgpgout : undefined }
}
