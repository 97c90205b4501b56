import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { scanModel } from './model-files.ts'

function dataset(links: Record<string, string>): string {
  const root = mkdtempSync(path.join(os.tmpdir(), 'links-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  for (const name of ['data', 'common', '.ssh', '.aws']) {
    mkdirSync(path.join(root, name))
    writeFileSync(path.join(root, name, 'a'), name)
  }
  for (const [link, target] of Object.entries(links)) symlinkSync(target, path.join(root, link))
  return path.join(root, 'data')
}

test("uploads the targets of a dataset's symlinks on request, and retains loops as symlinks", () => {
  const data = dataset({
    'data/val': '../common',
    'data/z': 'val/a',
    'common/back': '../data',
    'common/self': '../common',
  })
  expect(() => scanModel(data, false)).toThrow('outside the uploaded directory')
  expect(scanModel(data, true).map((one) => `${one.path} ${one.type} ${one.target ?? one.bytes}`)).toEqual([
    'a file 4',
    'val directory 0',
    'val/a file 6',
    'val/back symlink ..',
    'val/self symlink .',
    'z file 6',
  ])
})

test.each([
  ['missing', 'does not exist'],
  ['link', 'is a loop'],
  ['..', 'contains the uploaded directory'],
  ['../.ssh', 'credentials'],
  ['../.aws/a', 'credentials'],
  ['/dev/zero', 'not a file or directory'],
])("refuses to follow a dataset's symlink to %s", (target, why) => {
  expect(() => scanModel(dataset({ 'data/link': target }), true)).toThrow(why)
})
