import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Readable } from 'node:stream'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { limits, type TreeEntry } from '../../../contract/index.ts'
import { checkTreeSize } from '../../../contract/trees/upload.ts'
import { removeTree } from '../disk.ts'
import type { Blobs } from '../store.ts'
import { gather, Rig } from '../testing/rig.ts'
import { manifestOf } from '../testing/trees.ts'
import { TreeContent } from './content.ts'
import { runBatch } from './file-threads.ts'
import { blobsOfTree, readManifest } from './manifest.ts'
import { restoreTree } from './restore.ts'
import { type SaveOptions, saveTree } from './save.ts'
import { SortedNames } from './sorted-names.ts'

const signal = new AbortController().signal
const file = { path: 'f', type: 'file', mode: 0o644, mtime_us: 1_798_750_000_000_000, bytes: 1 } as const
let rig: Rig
let root: string

beforeAll(async () => {
  rig = await Rig.start('a')
  root = fs.mkdtempSync(path.join(tmpdir(), 'many-files-'))
})
afterAll(async () => {
  await rig.stop()
  await removeTree(root)
})

const sh = (script: string) => execFileSync('bash', ['-ec', script], { cwd: root, encoding: 'latin1' })
const put = async (text: string) => (await rig.agent('a').blobs.put(Readable.from([text]))).sha256

function countingReads() {
  const open: Blobs['open'] = (...args) => {
    source.reads++
    return rig.agent('a').blobs.open(...args)
  }
  const source = { reads: 0, open }
  return source
}

test("two million files with ImageNet's paths pass the limits of a tree", () => {
  const sha256 = hash('sha256', '')
  const at = 'output/imagenet/ILSVRC/Data/CLS-LOC/train/n01440764/n01440764_10026.JPEG'
  const line = manifestOf([{ ...file, path: at, bytes: 110_000, sha256, parts: [[sha256, 16e6, 110_000]] }])
  expect(2_002_000 * line.length).toBeLessThan(limits.manifestBytes)
  expect(() => checkTreeSize(2_002_000, 2e6 * 110_000)).not.toThrow()
})

test('sorts the names of a large directory in a fraction of their size', () => {
  const all = Array.from({ length: 50_000 }, (_, n) => `ILSVRC2012_val_${(n * 7919) % 50_000}.JPEG`)
  all.unshift('😀', '\uffff', '\ufeffa', 'CACHEDIR.TAG', 'pyvenv.cfg')
  const names = new SortedNames()
  for (const name of all) names.add(name)
  expect(names.bytes).toBeLessThan(8 * all.length)
  const asked = ['CACHEDIR.TAG', 'pyvenv.cfg', all.at(-1) ?? '', 'conda-meta']
  expect(asked.map((name) => names.includes(name))).toEqual([true, true, true, false])
  expect([...names.take(100), ...names.take(Infinity)].join() === all.sort().join()).toBe(true)
})

test(
  'saves and restores thousands of files exactly, and follows no symlinks',
  { timeout: 120_000 },
  async () => {
    sh(String.raw`echo SECRET > secret; mkdir -p from/z to/z; ln -s ../../secret to/z/tool; cd from
    for n in $(seq 2100); do echo $n > f$n; done; cd z; echo a > $'\xff\n'; echo b > 模型; echo c > tool; chmod 750 tool
    touch empty; truncate -s 1M sparse; ln -s tool link; for name in piped rewritten swapped; do echo public > $name; done`)
    const skip: SaveOptions['skip'] = ({ entry }) => {
      if (entry.path === 'z/piped') sh('rm from/z/piped; mkfifo from/z/piped')
      if (entry.path === 'z/rewritten') sh('echo PUBLIC > from/z/rewritten')
      if (entry.path === 'z/swapped') sh('ln -sf ../../secret from/z/swapped')
      return false
    }
    const options = { ...rig.agent('a'), scratch: root, budget: Infinity, stableMs: 0, holders: [], signal }
    const { tree, unsaved } = await saveTree(`${root}/from`, {
      ...options,
      blobs: options.blobs.lease(),
      skip,
    })
    expect(unsaved).toBe(3)
    await restoreTree(readManifest(options.blobs, tree), `${root}/to`, options)
    sh('rm from/z/{piped,rewritten,swapped}; diff -r --no-dereference from to')
    const listed = (at: string) =>
      sh(String.raw`find ${at} ! -type d -printf '%P %y %m %.17T@\n' | LC_ALL=C sort`)
    expect(listed('to')).toBe(listed('from'))
    expect(sh('cat secret; stat -c %b to/z/sparse')).toBe('SECRET\n0\n')
  },
)

test('the file thread writes only content with the right digest, and reads it back', async () => {
  const content = new Uint8Array([1, 2, 3])
  const good = { at: `${root}/good`, content, sha256: hash('sha256', content), mode: 0o600, seconds: '5' }
  const bad = { ...good, at: `${root}/bad`, content: content.toReversed() }
  expect(await runBatch('write', [good, bad])).toEqual([true, undefined])
  const found = await runBatch('stat', [good.at, bad.at])
  const reads = found.flatMap((stats) => (stats ? { ...stats, at: good.at, flush: true } : []))
  expect(await runBatch('read', reads)).toEqual([{ content, sha256: good.sha256 }])
})

test('reads each pack once when neighbouring files come from twenty syncs', async () => {
  const packs = await Promise.all(Array.from({ length: 20 }, (_, n) => put(String(n).repeat(10))))
  const source = countingReads()
  const content = new TreeContent(source, [])
  for (let offset = 0; offset < 10; offset++)
    for (const pack of packs) await gather(content.read({ ...file, parts: [[pack, offset, 1]] }))
  expect(source.reads).toBe(20)
})

test('lists the blobs of a large tree again without reading its manifest', { timeout: 60_000 }, async () => {
  const entries = Array.from({ length: 20_000 }, (_, n): TreeEntry => ({ ...file, sha256: `blob-${n % 2}` }))
  const tree = { sha256: await put(manifestOf(entries)), holders: [] }
  const source = countingReads()
  for (let round = 0; round < 2; round++)
    expect((await gather(blobsOfTree(source, tree))).map(([blob]) => blob)).toEqual(['blob-0', 'blob-1'])
  expect(source.reads).toBe(1)
})
