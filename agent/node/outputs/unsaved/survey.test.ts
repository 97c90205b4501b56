import { execFileSync } from 'node:child_process'
import { mkdtemp } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { limits } from '../../../../contract/index.ts'
import { readManifest } from '../../../store/trees/manifest.ts'
import { type SaveOptions, saveTree } from '../../../store/trees/save.ts'
import { removeTree } from '../../host/files.ts'
import { OutputRules } from '../../attempt/output-rules.ts'
import { workloadRow } from '../../testing/rows.ts'
import { DoubleBlobs, DoubleSpace } from '../../testing/store.ts'
import { UnsavedReader } from './reader.ts'
import { countUnsaved, deleteStored } from './survey.ts'
import { measure } from '../../host/disk/file-totals.ts'

const { signal } = new AbortController()
const { treeEntries } = limits
const blobs = new DoubleBlobs()
let root: string
beforeEach(async () => {
  root = await mkdtemp(path.join(os.tmpdir(), 'unsaved-'))
  sh('mkdir code output')
})
afterEach(async () => {
  Object.assign(limits, { treeEntries })
  await removeTree(root)
})

const sh = (script: string) => execFileSync('sh', ['-ec', script], { cwd: root, encoding: 'utf8' }).trim()
const source = () => ({
  roots: new Map(['code', 'output'].map((name) => [name, { base: path.join(root, name) }])),
  rules: new OutputRules(workloadRow().spec),
})
const save = async (more: Partial<SaveOptions> = {}) => {
  const { roots, rules } = source()
  const options = { blobs, space: new DoubleSpace(), scratch: root, budget: Infinity, stableMs: 0, signal }
  return (await saveTree(roots, { ...options, skip: rules.skip, ...more })).tree
}

test('leaves a directory with too many files on the node, and lists all of them', async () => {
  Object.assign(limits, { treeEntries: 100 })
  sh('cd code; mkdir frames .cache; echo w > model.pt; touch .env .cache/a; cd frames; touch $(seq 101)')
  const proof = { blobs, tree: await save(), isFinal: true }
  expect(await countUnsaved(source(), proof, signal)).toEqual({ files: 101, bytes: 0 })
  await deleteStored(source(), proof, signal)
  const listed = await Array.fromAsync((await UnsavedReader.open(source().roots, blobs)).list('', false))
  expect(listed.map((entry) => entry.path).sort()).toEqual(sh('cd code; find frames').split('\n').sort())
  expect(listed).toHaveLength(102)
})

test('does not take the synced version of a file for its newer content of the same size and time', async () => {
  const write = (text: string) =>
    sh(`echo ${text} > code/model.pt; truncate -s 2M code/model.pt; touch -d @1 code/model.pt`)
  write('old')
  const previous = await save()
  write('new')
  const tree = await save({ previous, space: Object.assign(new DoubleSpace(), { full: true }) })
  await deleteStored(source(), { blobs, tree, isFinal: true }, signal)
  await deleteStored(source(), { blobs, tree: previous, isFinal: false }, signal)
  expect(sh('head -c 3 code/model.pt')).toBe('new')
})

test('deletes nothing on the word of a manifest that cannot be read', async () => {
  sh('echo w > code/model.pt')
  await deleteStored(source(), { blobs: new DoubleBlobs(), tree: await save(), isFinal: true }, signal)
  expect(sh('cat code/model.pt')).toBe('w')
})

test('adds unsaved files to the stored ones, and keeps equal names of different directories apart', async () => {
  sh('mkdir code/logs output/logs; echo a > code/logs/a; seq 100 > code/logs/b; seq 100 > output/logs/b')
  const previous = await save({ budget: 10 })
  await deleteStored(source(), { blobs, tree: previous, isFinal: true }, signal)
  const listed = await Array.fromAsync(
    (await UnsavedReader.open(source().roots, blobs, previous)).list('', false),
  )
  expect(listed.map((entry) => entry.path)).toEqual(['logs', 'logs/b', 'logs~code', 'logs~code/b'])
  const entries = await Array.fromAsync(readManifest(blobs, await save({ previous, isAddition: true })))
  expect(entries.filter(({ bytes }) => bytes).map((entry) => entry.path)).toEqual([
    'code/logs/a',
    'code/logs/b',
    'output/logs/b',
  ])
})

test('counts hard links once, and charges for masses of pipes', async () => {
  sh(
    'seq 100000 | head -c 400000 > code/last.pt; ln code/last.pt code/best.pt; cd output; mkfifo $(seq 1000)',
  )
  expect(await measure([path.join(root, 'code')], signal)).toEqual({ files: 2, bytes: 400_000 })
  expect((await measure([path.join(root, 'output')], signal)).bytes).toBeGreaterThan(10_000_000)
})
