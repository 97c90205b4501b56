import { spawn } from 'node:child_process'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { pino } from 'pino'
import { expect, it, onTestFinished } from 'vitest'
import type { Attempt } from '../attempt/attempt.ts'
import { AttemptFolders } from '../attempt/folders.ts'
import type { Found, Runtime } from '../attempt/runtime.ts'
import { bytesWrittenBy } from '../host/disk/recent-writes.ts'
import { ActivityWatch } from './activity.ts'

/** Sets up an attempt whose last known write was an hour ago. Each check has a new watch, as after a restart. */
async function setUp(pid = process.pid) {
  const store = await mkdtemp(path.join(os.tmpdir(), 'activity-'))
  onTestFinished(() => rm(store, { recursive: true }))
  const folders = new AttemptFolders(store)
  const { root } = await folders.make('t', 1, undefined)
  const now = Date.now()
  const record = { activity: { at: now - 3600_000, longestPauseMs: 0, written: await bytesWrittenBy([pid]) } }
  const attempt = {
    record,
    remember: async (change: object) => Object.assign(record, change),
  } as unknown as Attempt
  const footprint = async () => ({
    folders: [`${root}/../layer`],
    mounts: [path.join(root, '../volume')],
    pids: [pid],
  })
  const context = { runtime: { footprint } as unknown as Runtime, folders, log: pino({ level: 'silent' }) }
  return {
    write: async (file: string) => {
      await mkdir(path.join(root, file, '..'), { recursive: true })
      await writeFile(path.join(root, file), 'data')
    },
    check: async (loggedSecondsAgo = Infinity) => {
      const watch = new ActivityWatch(attempt, context)
      watch.wrote(now - loggedSecondsAgo * 1000)
      await watch.check({ task: 't', attempt: 1 } as Found, now, new AbortController().signal)
      return watch.quiet
    },
  }
}

it.for(['output/a/model.pt', 'code/train.log', 'own/home/x', '../layer/tmp/x', '../volume/x'])(
  'counts %s as a write',
  async (file) => {
    const { write, check } = await setUp()
    await write(file)
    expect((await check())?.seconds).toBe(0)
  },
)

it('ignores the files that the agent and tracking clients write in the background', async () => {
  const { write, check } = await setUp()
  await write('own/log-1')
  await write('code/wandb/run-20260301_080000-u8vu/run-u8vu.wandb')
  await write('code/wandb/run-20260301_080000-u8vu/logs/debug-internal.log')
  await write('code/mlruns/0/abc/metrics/system/gpu_0_utilization_percentage')
  expect((await check())?.seconds).toBe(3600)
})

it("ignores other tasks' files in a shared volume", async () => {
  const hung = spawn('sleep', ['600'])
  onTestFinished(() => void hung.kill())
  // Starting a program can count as a write, because it updates access times.
  const { write, check } = await setUp(hung.pid)
  hung.kill('SIGSTOP')
  await check()
  await write('../volume/x')
  expect((await check())?.seconds).toBe(3600)
})

it('remembers the last log line and the longest pause across a restart', async () => {
  const { check } = await setUp()
  await check(1200)
  expect(await check()).toEqual({ seconds: 1200, longest_seconds: 2400 })
})
