import { Readable } from 'node:stream'
import { expect, it } from 'vitest'
import type { TreeEntry } from '../../../contract/trees/entry.ts'
import { findChanges } from './earlier-changes.ts'

/** Parses words such as `PATH=DIGEST`, `PATH=directory` and `PATH=deleted`. */
const tree = (text: string) =>
  text.split(' ').map((word): TreeEntry => {
    const [path = '', value] = word.split('=')
    const entry = { path, mode: 0, mtime_us: 0, bytes: 0 }
    return value === 'directory' || value === 'deleted'
      ? { ...entry, type: value }
      : { ...entry, type: 'file', sha256: value }
  })

it('lists the changes of a session, unless the new upload changes the same path', async () => {
  const before = tree('both=1 edited=1 old=directory old/a=1 old/b=1 older=1 same=1')
  const now = tree('both=3 edited=1 old=directory old/a=1 old/b=3 older=1 same=1')
  const outputs = tree('code=directory code/both=2 code/edited=2 code/new=2 code/old=deleted output/same=2')
  const find = async (path: string) => now.find((entry) => entry.path === path)
  expect(await findChanges(Readable.from(before), Readable.from(outputs), find)).toEqual([
    ['edited', 'edited'],
    ['old', 'deleted'],
    ['old/a', 'deleted'],
  ])
})
