import { execFileSync } from 'node:child_process'
import { hash, randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import path from 'node:path'
import { Readable } from 'node:stream'
import { pino } from 'pino'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ProblemError } from '../../../../contract/index.ts'
import { archiveDouble } from '../../../api/testing/cluster-double.ts'
import { emptyState } from '../../../state/core/transaction.ts'
import { Rig } from '../../../store/testing/rig.ts'
import { readManifest } from '../../../store/trees/manifest.ts'
import { restoreTree } from '../../../store/trees/restore.ts'
import { saveTree } from '../../../store/trees/save.ts'
import { adoptStaged, resetStaging } from '../../../store/trees/staging.ts'
import { TreeView } from '../../../store/trees/view.ts'
import { RepairAndGc } from '../../../store/upkeep/repair-and-gc.ts'
import { taskRow } from '../../testing/rows.ts'
import { TreeCache } from './tree-cache.ts'

const signal = new AbortController().signal
const weights = randomBytes(1_500_000)
const sha256 = hash('sha256', weights)
let rig: Rig
beforeEach(async () => void (rig = await Rig.start('a', 'b')))
afterEach(() => rig.stop())

const blobOn = (node: string) => rig.agent(node).blobs.local.pathOf(sha256)
const inodeOf = (file: string) => fs.statSync(file).ino
const digestOf = (file: string) => hash('sha256', fs.readFileSync(file))
const damage = (file: string) => fs.writeFileSync(file, 'damage', { flag: 'r+' })

/** Saves a directory with the file `model` on node a, as at the end of a job. */
async function output(script = '') {
  const { data, blobs, space } = rig.agent('a')
  const cwd = fs.mkdtempSync(`${data}/output`)
  const linkInto = `${data}/staging`
  fs.writeFileSync(`${cwd}/model`, weights, { mode: 0o600 })
  execFileSync('sh', ['-ec', `touch -d @1000 model; ${script}`], { cwd })
  await resetStaging(linkInto)
  const { tree } = await saveTree(cwd, {
    blobs: blobs.lease(),
    space,
    linkInto,
    scratch: data,
    budget: Infinity,
    stableMs: 0,
    signal,
  })
  await adoptStaged(linkInto, blobs.lease(), signal)
  fs.rmSync(cwd, { recursive: true })
  return { ...tree, holders: ['a'] }
}

async function input(node: string, tree: Awaited<ReturnType<typeof output>>, isCopy = false) {
  const agent = rig.agent(node)
  const cache = new TreeCache(agent.data, { all: async () => [] }, agent.space, agent.blobs.files)
  const view = await TreeView.open(agent.blobs, tree)
  const source = cache.pathOf(view, '', isCopy)
  await cache.fill(view, '', agent, signal, source)
  const id = (await cache.entries.idsOf([{ source }]))[source] ?? ''
  const verify = () => cache.entries.verify(source, id, Infinity, signal)
  return { cache, source, id, verify, model: `${source}/model` }
}

test.for(['a', 'b'])(
  'links an input on node %s, readable and with its mtime and executable bit',
  async (node) => {
    const { model, verify } = await input(node, await output('chmod 700 model'))
    const { blobs } = rig.agent(node)
    await blobs.put(Readable.from([weights]))
    expect(fs.statSync(model)).toMatchObject({ ino: inodeOf(blobOn(node)), mode: 0o100755, mtimeMs: 1e6 })
    expect(blobs.local.remove(sha256)).toBe(false)
    expect(await verify()).toBe('intact')
  },
)

test('does not store the space that a task has reserved past the end of a file', async () => {
  await output('fallocate --keep-size --length 32M model')
  expect(fs.statSync(blobOn('a')).blocks * 512).toBeLessThan(2 * weights.length)
})

test('verifies a file once, however many links an input has to it', async () => {
  const { verify } = await input('a', await output('cp -p model second; cp -p model third'))
  const isIntact = vi.spyOn(rig.agent('a').blobs.files, 'isIntact')
  expect([await verify(), isIntact.mock.calls.length]).toEqual(['intact', 1])
})

test('does not verify an unchanged input again after a restart of the agent', async () => {
  const tree = await output()
  const first = await input('a', tree)
  // A change within the last clock tick does not count as verified.
  await vi.waitUntil(() => Date.now() - fs.statSync(first.model).ctimeMs > 50)
  await first.verify()
  const isIntact = vi.spyOn(rig.agent('a').blobs.files, 'isIntact')
  expect([await (await input('a', tree)).verify(), isIntact.mock.calls.length]).toEqual(['intact', 0])
  damage(first.model)
  expect(await (await input('a', tree)).verify()).toBe('damaged')
})

test('evicts cached inputs for a file that would not fit beside them', async () => {
  const old = await input('b', await output('echo old >model'))
  rig.agent('b').space.check = (_share = 1, bytes = 0) => {
    if (bytes >= weights.length && fs.existsSync(old.model)) throw new ProblemError('disk_low')
  }
  expect(digestOf((await input('b', await output())).model)).toBe(sha256)
})

test('does not delay the collection of a blob that another node has fetched', async () => {
  await input('b', await output())
  expect(rig.agent('a').blobs.local.peerLeases.has(sha256)).toBe(false)
})

test.for([
  ['touch -d @2000 model', { mtimeMs: 2e6, mode: 0o100644 }],
  ['chmod u+x model', { mtimeMs: 1e6, mode: 0o100755 }],
] as const)('copies an input that differs from another link by `%s`', async ([script, expected]) => {
  const first = await input('a', await output())
  const second = await input('a', await output(script))
  expect(fs.statSync(first.model)).toMatchObject({ ino: inodeOf(blobOn('a')), mtimeMs: 1e6, mode: 0o100644 })
  expect(fs.statSync(second.model)).toMatchObject({ nlink: 1, ...expected })
  expect(digestOf(second.model)).toBe(sha256)
})

test('gives a runtime without read-only mounts an intact copy, even of a damaged replica', async () => {
  const tree = await output()
  await rig.agent('a').blobs.replicate(sha256)
  await input('a', tree)
  damage(blobOn('a'))
  const { model } = await input('a', tree, true)
  expect([fs.statSync(model).nlink, digestOf(model)]).toEqual([1, sha256])
})

test.for([false, true])(
  'renews an input with a damaged link (the blob is already repaired: %s)',
  async (isRepaired) => {
    const tree = await output()
    const { blobs } = rig.agent('a')
    await blobs.replicate(sha256)
    const first = await input('a', tree)
    expect(await first.verify()).toBe('intact')
    damage(blobOn('a'))
    if (isRepaired) await blobs.replace(sha256, ['b'])
    expect(await first.verify()).toBe('damaged')
    const { model, verify } = await input('a', tree)
    expect([digestOf(model), inodeOf(model)]).toEqual([sha256, inodeOf(blobOn('a'))])
    expect([await verify(), await first.verify()]).toEqual(['intact', 'gone'])
  },
)

test('repairs the only replica from a new output with the same content', async () => {
  await output()
  damage(blobOn('a'))
  await output()
  expect(digestOf(blobOn('a'))).toBe(sha256)
})

test.for([true, false])(
  'reuses a cached input after a crash only if it was flushed (%s)',
  async (isFlushed) => {
    const tree = await output()
    const { cache, source, id } = await input('a', tree)
    if (isFlushed) await cache.entries.flush(0)
    execFileSync('sed', ['-i', 's/"boot":"/&earlier/', path.join(source, '../entry.json')])
    expect((await input('a', tree)).id === id).toBe(isFlushed)
  },
)

test.for(['cached', 'a replica'])('frees an evicted file only if it is not a replica (%s)', async (role) => {
  const tree = await output()
  const inputs = [await input('a', tree), await input('b', tree)]
  if (role !== 'cached') await rig.agent('a').blobs.replicate(sha256)
  for (const { space } of rig.agents.values()) space.full = true
  for (const { cache } of inputs) await cache.evict()
  expect(['a', 'b'].map(blobOn).map(fs.existsSync)).toEqual([true, role !== 'cached'])
})

test('retains a restored file that a retry has saved again without a second node', async () => {
  const tree = await output()
  const { blobs, space, data } = rig.agent('b')
  const cwd = fs.mkdtempSync(`${data}/retry`)
  await restoreTree(readManifest(blobs, tree), cwd, { blobs, space, holders: ['a'], signal })
  const previous = { ...tree, as_of: new Date(Date.now() + 1000).toISOString() }
  await saveTree(cwd, {
    blobs: blobs.lease(),
    space,
    previous,
    scratch: data,
    budget: Infinity,
    stableMs: 0,
    signal,
  })
  await blobs.files.release()
  expect(fs.existsSync(blobOn('b'))).toBe(true)
})

test('removes the outputs of a deleted task from the cache, with their fetched files', async () => {
  const artifacts = await output()
  const { model } = await input('b', artifacts)
  let tasks = emptyState.tasks.set('t', taskRow({ id: 't', state: 'Succeeded', artifacts }))
  const cluster = {
    self: { node: 'b' },
    peers: rig.agent('b').peers,
    state: () => ({ ...emptyState, tasks }),
    archive: () => archiveDouble([]),
    barrier: async () => undefined,
    onApplied: () => () => undefined,
  } as never
  const collector = new RepairAndGc({ ...rig.agent('b'), cluster, log: pino({ level: 'silent' }) })
  await collector.collect()
  expect([model, blobOn('b')].map(fs.existsSync)).toEqual([true, true])
  tasks = tasks.clear()
  await collector.collect()
  expect([model, blobOn('b')].map(fs.existsSync)).toEqual([false, false])
})
