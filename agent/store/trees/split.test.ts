import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { buffer } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { isBelow } from '../../../contract/trees/path.ts'
import { BlobsDouble } from '../../api/testing/store-double.ts'
import { entriesOf, manifestOf } from '../testing/trees.ts'
import { Glob } from './glob.ts'
import type { TreeRef } from './manifest.ts'
import { manifestOfSide, mergedManifest, Splitter, TreeTotals } from './split.ts'

const blobs = new BlobsDouble([])
const stored = (manifest: string | Buffer): TreeRef => ({ ...blobs.add(manifest), holders: [] })
const treeOf = (files: Record<string, string>, root = 'output/') =>
  stored(manifestOf(entriesOf(files, root, (content) => blobs.add(content))))
const split = async (tree: TreeRef, ...patterns: string[]) =>
  Splitter.split(blobs, tree, new Glob(patterns, new Set()), 100)
const matches = async (tree: TreeRef, pattern: string) =>
  (await split(tree, pattern)).matches.map((one) => one.path)
const words = (text: string) => text.trim().split(/\s+/)

const links = {
  latest: 'checkpoint-1000',
  'logs/version_0/last.ckpt': 'epoch=1-step=2.ckpt',
  'gone.ckpt': 'missing',
}
const files = words(`
  checkpoint-500/optimizer.pt checkpoint-500/model.safetensors checkpoint-500/.lock checkpoint-1000/optimizer.pt
  checkpoint-1000/global_step1000/rank_0.pt checkpoint-1500/optimizer.pt checkpoint-best.txt .cache/x.pt .env
  logs/version_0/epoch=0-step=1.ckpt logs/version_0/epoch=1-step=2.ckpt model[1].pt model1.pt Model-.pt 模型😀.pt a{b a]`)
const patterns = words(String.raw`
  * ** */ **/ .* **/.* ?env [.]env **/*.pt **/**/*.ckpt **.pt *.ckpt checkpoint-* checkpoint-*/ checkpoint-*/optimizer.pt
  checkpoint-500/* checkpoint-500/** model1.pt/** model1.pt/ ./logs//version_0 logs/**/epoch=0-*.ckpt **/version_0/**
  checkpoint-{500,1500} checkpoint-{500..1000..500}/*.{pt,safetensors} checkpoint-??? checkpoint-[!1]* checkpoint-[^a-z]*
  model[1].pt model\[1\].pt model[[]1].pt model[* [[:upper:]]* *[[:digit:]-].pt [z-a]* a[]] a[!]]* a[\]] a[] ???.pt a{b a\{b
  latest latest/optimizer.pt l*/*/rank_?.pt */optimizer.pt *o*o*0 MODEL1.PT`)

test.runIf(process.platform === 'linux')('matches the same paths as bash with globstar', async () => {
  const cwd = mkdtempSync(path.join(tmpdir(), 'glob-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  for (const file of files) {
    mkdirSync(path.dirname(path.join(cwd, file)), { recursive: true })
    writeFileSync(path.join(cwd, file), '')
  }
  for (const [link, target] of Object.entries(links)) symlinkSync(target, path.join(cwd, link))
  const tree = treeOf({
    ...Object.fromEntries(files.map((file) => [file, file])),
    ...Object.fromEntries(Object.entries(links).map(([link, target]) => [link, `-> ${target}`])),
  })
  const script = patterns
    .map((one) => `for f in ${one}; do [[ -e $f || -L $f ]] && printf '%s ' "$f"; done; echo`)
    .join('\n')
  const env = { PATH: process.env.PATH, LC_ALL: 'C.UTF-8' }
  const lines = execFileSync('bash', ['--norc', '-O', 'globstar', '-O', 'nullglob', '-c', script], {
    cwd,
    env,
  })
    .toString()
    .split('\n')
  for (const [at, pattern] of patterns.entries()) {
    const found = words(lines[at] ?? '')
      .filter((one) => !/(^|\/)\.\.?$|^$/.test(one))
      .map((one) => path.relative('.', one).replace('latest/', `${links.latest}/`))
    const outermost = found.filter((one) => !found.some((other) => isBelow(one, other)))
    expect.soft(new Set(await matches(tree, pattern)), pattern).toEqual(new Set(outermost))
  }
})

test('finishes on patterns that make a regular expression backtrack', async () => {
  const tree = treeOf({ ['a'.repeat(255)]: '', [`${'a/'.repeat(100)}a`]: '' })
  for (const pattern of [
    `${'*a'.repeat(100)}b`,
    `${'**/a/'.repeat(50)}b`,
    '['.repeat(4000),
    '[[:a:]'.repeat(600),
  ])
    expect(await matches(tree, pattern)).toEqual([])
  for (const pattern of ['{1..99999999}', '{a,b}'.repeat(100)])
    await expect(split(tree, pattern)).rejects.toThrow('too complex')
})

test.each(['/*', '.', './', 'a/../b', '{a,}/*'])('refuses the pattern %s', async (pattern) => {
  await expect(split(treeOf({ a: '' }), pattern)).rejects.toThrow('not a path inside the outputs')
})

test('matches the names that users see when two roots have the same one', async () => {
  const tree = treeOf({ 'code/logs/a': '1', 'code/b': '22', 'output/logs/a': '333' }, '')
  expect((await split(tree, 'logs')).removed.bytes).toBe(3)
  expect(await matches(tree, '*')).toEqual(['b', 'logs~code', 'logs'])
})

test('groups the matches beyond the limit, and merges both sides into the same tree', async () => {
  const tree = treeOf(Object.fromEntries(Array.from({ length: 2000 }, (_, at) => [`${at % 7}/${at}`, 'x'])))
  const found = await split(tree, '*/*0')
  expect(found.matches.at(-1)).toEqual({ path: null, files: 100, bytes: 100 })
  const side = async (name: 'kept' | 'removed') =>
    stored(await buffer(manifestOfSide(blobs, tree, found, name)))
  expect(await matches(await side('kept'), '*/*0')).toEqual([])
  const merged = mergedManifest(blobs, await side('kept'), await side('removed'), new TreeTotals())
  expect(stored(await buffer(merged))).toEqual(tree)
})
