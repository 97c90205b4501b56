import { appendFile, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, test, vi } from 'vitest'
import type { LoadSpan, Usage } from '../../../../contract/index.ts'
import { sampleDisks } from '../disk/samples.ts'
import { LoadHistory } from './load-history.ts'

const begin = Date.parse('2026-03-01T00:00:00Z')
const usage = (seconds: number, cpu_percent: number, gpus: readonly (number | null)[] = []): Usage => ({
  at: new Date(begin + seconds * 1000).toISOString(),
  cpu_percent,
  memory_used: 1,
  memory_total: 4,
  disk_free: 1,
  disk_total: 1,
  load1: 0,
  disk_low: false,
  gpus: gpus.map((utilization_percent, index) => ({
    uuid: `g${index}`,
    utilization_percent,
    memory_used: null,
    temperature_c: null,
    power_w: null,
  })),
})

const at = begin / 1000
const hour = 3600
const day = 24 * hour
let directory: string
/** The time in seconds after `begin`. */
let clock: number
beforeEach(async () => {
  clock = 0
  directory = await mkdtemp(join(tmpdir(), 'load-'))
  return () => rm(directory, { recursive: true })
})

const open = () => new LoadHistory({ directory, log: { warn: vi.fn() }, now: () => begin + clock * 1000 })
/** Notes the CPU load at each time, and waits for the writes that this causes. */
async function record(history: LoadHistory, cpu: number, times: readonly number[]) {
  for (clock of times) history.note(usage(clock, cpu))
  await history.read({ span: '1h' })
  return history
}
const cpuOf = async (history: LoadHistory, span: LoadSpan) =>
  (await history.read({ span })).points.map(([time, cpu]) => `${time - at}: ${cpu}`)

test('averages the load, each GPU and each disk, and skips unknown values', async () => {
  const history = open()
  history.note(usage(0, 10, [100, 0, null]), [{ path: '/a\tb', free: 30e12, total: 40e12 }])
  history.note(usage(59, 30, [100, 100, null]), [{ path: '/a\tb', free: 20e12, total: 40e12 }])
  await record(history, 80, [60])
  const { points, gpus, disks } = await history.read({ span: '1h' })
  expect(points).toEqual([
    [at, 20, 25, 75],
    [at + 60, 80, 25, null],
  ])
  expect(gpus).toEqual({ g0: [100, null], g1: [50, null] })
  expect(disks).toEqual([{ path: '/a\tb', free: [25e12, null], total: 40e12 }])
  expect(await history.read({ span: '7d' })).toMatchObject({ every_seconds: 300, points: [[at, 40, 25, 75]] })
})

test('loses nothing in a restart and one minute in a crash, and has no points for the downtime', async () => {
  await (await record(open(), 10, [0, 60])).close()
  await record(open(), 40, [600, 660])
  expect(await cpuOf(open(), '1h')).toEqual(['0: 10', '60: 10', '600: 40'])
  clock = 9 * day
  await (await record(open(), 70, [clock])).close()
  for (const span of ['30d', '1y'] as const)
    expect(await cpuOf(open(), span)).toEqual(['0: 20', `${9 * day}: 70`])
})

test('thins old points, and limits the number of files', async () => {
  const history = await record(
    open(),
    1,
    Array.from({ length: 50 }, (_, n) => n * 10 * day),
  )
  const around = async (days: number) => {
    const { every_seconds, points } = await history.read({ span: '1h', to: at + days * day })
    return [every_seconds, points.length]
  }
  expect(await Promise.all([490, 460, 100, 0].map(around))).toEqual(
    [60, 300, hour, day].map((every) => [every, 1]),
  )
  const count = async (name: string) => (await readdir(join(directory, name))).length
  expect(await Promise.all(['60s', '300s', '3600s'].map(count))).toEqual([4, 37, 42])
})

// The first jump is that of Cacti/cacti#1026, after which RRDtool refused all updates.
test.each([39_300, 70 * 365 * day, -at])(
  'keeps its points and goes on after the clock was off by %i s',
  async (jump) => {
    const history = await record(open(), 10, [0, 60])
    await record(history, 99, [jump, jump + 60])
    await record(history, 40, [240])
    await history.close()
    expect(await cpuOf(open(), '1h')).toEqual(['0: 10', '60: 10', '240: 40'])
    expect(await cpuOf(open(), '30d')).toEqual(['0: 20'])
  },
)

test('loses only the damaged rows of a file', async () => {
  await (await record(open(), 10, [0, 60, 120])).close()
  const file = join(directory, '60s', String(at))
  await writeFile(file, (await readFile(file, 'utf8')).replace('"cpu":10', '"cpu":90').slice(0, -20))
  await appendFile(file, Buffer.alloc(4096))
  expect(await cpuOf(await record(open(), 40, [180, 240]), '1h')).toEqual(['60: 10', '180: 40', '240: 40'])
})

test('reports a full disk, and saves the points once there is space', async () => {
  const history = await record(open(), 10, [0])
  const file = join(directory, '300s', String(at))
  await mkdir(join(directory, '300s'))
  await symlink('/dev/full', file)
  await record(history, 20, [300, 360])
  await rm(file)
  expect((await history.read({ span: '1h' })).save_error).toContain('ENOSPC')
  expect(await cpuOf(history, '7d')).toEqual(['0: 10', '300: 20'])
  await record(history, 20, [420])
  expect((await history.read({ span: '1h' })).save_error).toBeUndefined()
  expect(await cpuOf(open(), '7d')).toEqual(['0: 10', '300: 20'])
})

test('measures each file system once, and skips missing directories', async () => {
  const disks = await sampleDisks([join(directory, 'missing'), directory, tmpdir(), undefined, '/proc'])
  expect(disks.map(({ path }) => path)).toEqual([directory, '/proc'])
})
