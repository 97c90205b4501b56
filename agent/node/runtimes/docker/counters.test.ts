import { expect, it } from 'vitest'
import { countersOf } from './counters.ts'

type Stats = Parameters<typeof countersOf>[0]

it('reads container statistics for cgroup v1 and v2', () => {
  const two = {
    cpu_stats: { cpu_usage: { total_usage: 2_500_000_000 } },
    memory_stats: { usage: 900, stats: { inactive_file: 400 } },
    networks: { eth0: { rx_bytes: 5, tx_bytes: 6 }, eth1: { rx_bytes: 1, tx_bytes: 0 } },
    blkio_stats: {
      io_service_bytes_recursive: [
        { op: 'read', value: 7 },
        { op: 'write', value: 8 },
        { op: 'read', value: 1 },
      ],
    },
  } as unknown as Stats
  expect(countersOf(two)).toEqual({ cpuSeconds: 2.5, memory: 500, received: 6, sent: 6, read: 8, written: 8 })
  const one = {
    cpu_stats: { cpu_usage: { total_usage: 1e9 } },
    memory_stats: { usage: 900, stats: { total_inactive_file: 100, inactive_file: 1 } },
    blkio_stats: {
      io_service_bytes_recursive: [
        { op: 'Read', value: 7 },
        { op: 'Write', value: 0 },
      ],
    },
  } as unknown as Stats
  expect(countersOf(one)).toEqual({ cpuSeconds: 1, memory: 800, read: 7, written: 0 })
})

it('returns no statistics for an exited container', () => {
  expect(
    countersOf({ cpu_stats: { cpu_usage: { total_usage: 0 } }, memory_stats: {} } as unknown as Stats),
  ).toBeUndefined()
  expect(countersOf({})).toBeUndefined()
})

it.for([
  [{ stats: { file: 100, pgsteal: 2 } }, { pagedIn: 8292 }],
  [
    { stats: { total_cache: 100, total_pgpgout: 2 }, max_usage: 200, limit: 200 },
    { pagedIn: 100, evictions: 2 },
  ],
  [{ stats: { total_cache: 100, total_pgpgout: 2 }, max_usage: 100, limit: 200 }, { pagedIn: 100 }],
] as const)('counts reads through the page cache, also at the memory limit: %j', ([memory, paging]) => {
  const stats = { cpu_stats: { cpu_usage: { total_usage: 1 } }, memory_stats: { usage: 1, ...memory } }
  expect(countersOf(stats as unknown as Stats)).toEqual({ cpuSeconds: 1e-9, memory: 1, ...paging })
})
