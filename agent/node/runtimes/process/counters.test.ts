import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, it } from 'vitest'
import { groupCounters, parseUse } from './counters.ts'

it('reads the CPU time and memory of a process whose name contains parentheses', () => {
  const stat = '42 (a) b (c) S 1 40 40 0 -1 4194560 1 2 3 4 250 50 100 0 20 0 1 0 12345 1000000 300 1844'
  expect(parseUse(stat)).toEqual({ group: 40, cpuSeconds: 4, memory: 300 * 4096 })
  expect(parseUse('')).toBeUndefined()
})

it('sums the CPU time and memory of one process group', async () => {
  const busy =
    'while (process.cpuUsage().user < 300000); process.stdout.write("done"); setInterval(() => {}, 1000)'
  const child = spawn('/bin/sh', ['-c', `"${process.execPath}" -e '${busy}' & wait`], { detached: true })
  try {
    await once(child.stdout, 'data')
    const found = await groupCounters(child.pid ?? 0)
    expect(found?.cpuSeconds).toBeGreaterThan(0.1)
    expect(found?.memory).toBeGreaterThan(10_000_000)
  } finally {
    process.kill(-(child.pid ?? 0), 'SIGKILL')
  }
  await once(child, 'close')
  expect(await groupCounters(child.pid ?? 0)).toBeUndefined()
})
