import { expect, test, vi } from 'vitest'
import { versionNotes } from '../../../contract/kernels/kernel.ts'
import { kernelNote } from './kernel-note.ts'

vi.hoisted(() => {
  vi.stubGlobal('document', {})
  vi.stubGlobal('localStorage', { getItem: () => 'zh' })
})

test.each([
  [{ python: '3.10' }, '使用 Python 3.10。'],
  [{ asOf: '2021-11-05T10:00:00Z' }, '使用截至 2021-11-05T10:00:00Z 的软件包。'],
  [{ python: '3.8', asOf: 'commit' }, '使用 Python 3.8。使用截至代码提交时的软件包。'],
])('translates the note about %j', (kernel, text) =>
  expect(versionNotes(kernel).map(kernelNote)).toEqual([text]),
)
