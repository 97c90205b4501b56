import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { BlobsDouble } from '../../../api/testing/store-double.ts'
import { entriesOf, manifestOf } from '../../../store/testing/trees.ts'
import { DoubleSpace } from '../../testing/store.ts'
import { fetchTree } from './fetch-tree.ts'

test('resumes an interrupted download of a saved directory at the file that failed', async () => {
  const directory = await mkdtemp(path.join(tmpdir(), 'restore-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const store = new BlobsDouble([])
  const files = { a: 'a'.repeat(2 ** 21), b: 'b'.repeat(2 ** 21) }
  const entries = entriesOf(files, '', (content) => store.add(content))
  const opened: string[] = []
  const open: BlobsDouble['open'] = async (sha256, ...rest) => {
    const name = entries.find((entry) => entry.sha256 === sha256)?.path
    if (name && opened.push(name) === 2) throw new Error('connection reset')
    return store.open(sha256, ...rest)
  }
  const source = { blobs: { open }, space: new DoubleSpace(), retryMs: 1 }
  await fetchTree(
    { ...store.add(manifestOf(entries)), holders: [] },
    directory,
    source,
    new AbortController().signal,
  )
  expect(opened).toEqual(['a', 'b', 'b'])
  expect((await readFile(path.join(directory, 'b'), 'utf8')) === files.b).toBe(true)
})
