// Checks that the comparison with etcd runs and reports every figure. The figures are not judged.
import { expect, test } from 'vitest'
import type { Row } from '../../../bench/report.ts'
import { bench } from '../../bench/run-bench.ts'
import { needs } from '../../setup/needs.ts'

test(
  'reports every result of the etcd benchmark as a table and as JSON',
  { ...needs.etcd, timeout: 600_000 },
  async () => {
    const { stdout, json } = await bench('raft', '--vs', 'etcd', '--quick')
    const rows = json as Row[]
    const paired = [
      'write 1 outstanding',
      'write 1 outstanding, p50',
      'write 100 outstanding',
      'write 1000 outstanding',
      'linearizable read 1 outstanding',
      'linearizable read 1000 outstanding',
      'leader killed: next write',
      'leader cut off: next write',
    ]
    const unpaired = [
      '100,000-key snapshot + install',
      'event-loop pause during it, p99',
      'write through the whole agent, 1 outstanding',
      'write through the whole agent, 100 outstanding',
    ]
    for (const name of [...paired, ...unpaired]) {
      const row = rows.find((r) => r.name === name)
      expect(row, name).toMatchObject({ unit: expect.any(String), n: 1 })
      expect(row?.ours, name).toBeGreaterThan(0)
      expect(stdout).toContain(name)
    }
    for (const row of rows.filter(({ name }) => paired.includes(name))) {
      const better = row.unit === 'ms' ? Number(row.peer) / row.ours : row.ours / Number(row.peer)
      expect(row.ratio, row.name).toBeCloseTo(better, 1)
    }
    for (const row of rows.filter(({ name }) => unpaired.includes(name)))
      expect([row.peer, row.ratio]).toEqual([null, null])
  },
)
