import { hash } from 'node:crypto'
import { expect, it } from 'vitest'
import { tarArchive, tarHeader } from './tar-writer.ts'

it.each([
  ['short', 'a.txt', '8b9eddbf49dee68f651339a44889139e753e2efb0f10131dd5c4528be22be850'],
  [
    'long binary',
    `数据/%FF${'x'.repeat(120)}`,
    '6132f460b91a8ed1767b3a64c8640fb2abc3e1356eb2ed4ffda00f5c22ccfc58',
  ],
])('writes the same tar header as earlier versions for a %s file name', (_, path, digest) => {
  const header = tarHeader({ path, linkpath: path, type: 'SymbolicLink', mode: 0o777, mtime: new Date(1000) })
  expect(hash('sha256', header)).toBe(digest)
})

it('writes the same tar archive as earlier versions for a file without a date', () => {
  const archive = tarArchive([{ path: 'idle', type: 'File', mode: 0o755, content: Buffer.from('program') }])
  expect(hash('sha256', archive)).toBe('8b26508a485dd83ab992f96e267d0d83c9b80a0b6d95097a3306f17324a12f04')
})
