import { mkdtemp, readFile, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { StoredOutput } from '../../state/state.ts'
import { taskRow } from '../testing/rows.ts'
import { DoubleBlobs, DoubleSpace } from '../testing/store.ts'
import { restoreOutput } from './restore.ts'

let folder: string
beforeEach(async () => {
  folder = await mkdtemp(path.join(os.tmpdir(), 'restore-'))
})
afterEach(() => rm(folder, { recursive: true }))

test('what is large may break off late, and goes on with the file where it stood', async () => {
  const blobs = new DoubleBlobs()
  const put = async (text: string) => (await blobs.put(Readable.from([Buffer.from(text)]))).sha256
  const [one, two] = [await put('one'), await put('two')]
  const lines = [one, two].map((sha256, n) => JSON.stringify({ path: `deep/${n}`, sha256 }) + '\n')
  const artifacts: StoredOutput = { files: 2, bytes: 6, sha256: await put(lines.join('')), holders: [] }
  const past = [{ attempt: 1, started_at: '2026-01-01T00:00:00Z', artifacts }] as never
  const open = blobs.open.bind(blobs)
  const opened: string[] = []
  blobs.open = async (sha256) => {
    opened.push(sha256)
    // It took longer than anybody waits for a host that is silent.
    if (sha256 === one) await delay(60)
    if (sha256 === two && opened.filter((each) => each === two).length < 2) throw new Error('broke off')
    return open(sha256)
  }
  const source = { blobs, space: new DoubleSpace(), patienceMs: 30, retryMs: 1 }
  await restoreOutput(taskRow({ past }), folder, source, new AbortController().signal)
  expect(await readFile(path.join(folder, 'deep', '1'), 'utf8')).toBe('two')
  expect(opened.filter((each) => each === one)).toHaveLength(1)
})
