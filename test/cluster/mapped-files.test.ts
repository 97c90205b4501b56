import { spawn } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { expect, onTestFinished, test } from 'vitest'
import { needs } from '../setup/needs.ts'
import { DoubleBlobs, DoubleSpace } from '../../agent/node/testing/store.ts'
import { readManifest } from '../../agent/store/trees/manifest.ts'
import { saveTree } from '../../agent/store/trees/save.ts'

const program = `import mmap
with open('scores', 'w+b') as file:
    file.truncate(5)
    mapped = mmap.mmap(file.fileno(), 5)
    mapped[:] = b'first'
    input('written')
    mapped[:] = b'final'`

test(
  'saves the last content of a memory-mapped file that was synced between two writes',
  needs.python,
  async () => {
    // /tmp may be a tmpfs, whose pages are never clean.
    const scratch = await mkdtemp('/var/tmp/mapped-')
    onTestFinished(() => rm(scratch, { recursive: true }))
    const cwd = `${scratch}/code`
    await mkdir(cwd)
    const child = spawn('python3', ['-c', program], { cwd })
    await once(child.stdout, 'data')
    const options = {
      blobs: new DoubleBlobs(),
      space: new DoubleSpace(),
      scratch,
      budget: Infinity,
      signal: new AbortController().signal,
    }
    const sync = async () => (await saveTree(cwd, { ...options, stableMs: 100 })).tree
    await expect.poll(sync).toMatchObject({ files: 1 })
    const previous = await sync()
    child.stdin.end('\n')
    await once(child, 'exit')
    const { tree } = await saveTree(cwd, { ...options, previous, stableMs: 0 })
    expect(await Array.fromAsync(readManifest(options.blobs, tree))).toMatchObject([
      { sha256: hash('sha256', 'final') },
    ])
  },
)
