import { mkdtemp, readdir, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setImmediate as immediate } from 'node:timers/promises'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { AttemptFolders } from './folders.ts'

let data: string
beforeEach(async () => {
  data = await mkdtemp(path.join(tmpdir(), 'folders-'))
})
afterEach(() => rm(data, { recursive: true, force: true }))

test("cleaning up a task's previous attempt preserves the directories of its new attempt", async () => {
  const directories = new AttemptFolders(data)
  await directories.open()
  for (let attempt = 1; attempt <= 300; attempt++) {
    if (attempt === 1) await directories.make('t', 1, undefined)
    const removed = directories.remove('t', attempt)
    // Vary the delay to hit each step of the cleanup.
    for (let wait = (attempt * 7) % 900; wait > 0; wait--) await immediate()
    const next = await directories.make('t', attempt + 1, undefined)
    await removed
    for (const directory of [next.code, next.output]) expect((await stat(directory)).isDirectory()).toBe(true)
  }
  await directories.remove('t', 301)
  expect(await readdir(path.join(data, 'tasks'))).toEqual([])
}, 240_000)
