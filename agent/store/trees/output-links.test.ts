import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { DoubleBlobs } from '../../node/testing/store.ts'
import { gather } from '../testing/rig.ts'
import { entriesOf, manifestOf } from '../testing/trees.ts'
import { type ListOptions, TreeView } from './view.ts'

const saved = {
  'code/ckpt/7/model': 'seven',
  'code/logs/a': 'of code',
  'output/logs/a': 'of output',
  'home/runs/b': 'of home',
  'parent/results/c': 'beside',
}

async function listed(links: Record<string, string>, path = '', options?: ListOptions) {
  const blobs = new DoubleBlobs()
  const entries = entriesOf({ ...saved, ...links }, '', (text) => ({ sha256: text, bytes: 1 }))
  const manifest = await blobs.put(Readable.from([manifestOf(entries)]))
  const view = await TreeView.ofOutputs(blobs, { ...manifest, holders: [] })
  const found = (await gather(view.list(path, options))).filter(({ entry }) => entry.type !== 'directory')
  return Object.fromEntries(found.map(({ entry }) => [entry.path, entry.sha256 ?? `-> ${entry.target}`]))
}

test.for([
  ['/code/ckpt/7', '7'],
  ['/code//ckpt/./7/', '7'],
  ['/code/logs/../ckpt/7', '7'],
  ['/code/logs/a', '../logs~code/a'],
  ['../logs/a', '../logs~code/a'],
  ['../../output/logs', '../logs'],
  ['/home/u1000/runs/b', '../runs/b'],
  ['/results/c', '../results/c'],
  ['../../results/c', '../results/c'],
  ['/home/ana/agent/tasks/exp-1-worker-0/2/code/ckpt/7', '7'],
])('lists a symlink to the output %s with the target %s', async ([target, expected]) => {
  expect((await listed({ 'code/ckpt/LATEST': `-> ${target}` }))['ckpt/LATEST']).toBe(`-> ${expected}`)
})

test.for(['./7/', '/etc/passwd', '/code/../../etc/passwd', '/code/ckpt/8', '../../../../x', '/', '/code'])(
  'leaves the target %s of a saved symlink unchanged',
  async (target) => {
    const links = { 'code/ckpt/link': `-> ${target}` }
    expect((await listed(links))['ckpt/link']).toBe(`-> ${target}`)
    expect((await listed(links, 'ckpt', { selfContained: true }))['ckpt/link']).toBe(`-> ${target}`)
  },
)

test('adds each target outside an input once, also if the symlinks form a loop', async () => {
  const links = {
    'output/export/best': '-> /code/ckpt/7',
    'output/export/last': '-> /code/ckpt/7/model',
    'output/export/log': '-> ../logs/a',
    'code/ckpt/7/back': '-> /output/export',
  }
  expect(await listed(links, 'export', { selfContained: true })).toEqual({
    'export/best/back': '-> ..',
    'export/best/model': 'seven',
    'export/last': '-> best/model',
    'export/log': 'of output',
  })
})

test('refuses an input whose symlinks to nested directories would multiply its files', async () => {
  const links: Record<string, string> = { [`code${'/d'.repeat(9)}/file`]: 'content' }
  for (let n = 0; n < 9; n++) links[`output/export/${n}`] = `-> /code${'/d'.repeat(9 - n)}`
  await expect(listed(links, 'export', { selfContained: true })).rejects.toThrow('Too many symlinks')
})
