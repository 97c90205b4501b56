import { execFileSync, spawn } from 'node:child_process'
import { hash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import * as fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { decodeName, encodeName } from '../../../contract/trees/path.ts'
import type { StoredTree } from '../../state/state.ts'
import { removeTree } from '../disk.ts'
import { gather, Rig } from '../testing/rig.ts'
import { entriesOf, manifestOf } from '../testing/trees.ts'
import { tarOf, tarSize } from './archive.ts'
import { capture, Changed } from './capture.ts'
import { blobsOfTree, readManifest } from './manifest.ts'
import { replicateTree } from './replicate.ts'
import { restoreTree } from './restore.ts'
import { type SaveOptions, saveTree } from './save.ts'
import { adoptStaged } from './staging.ts'
import { validateManifest } from './validate.ts'
import { TreeView } from './view.ts'
import { type Found, walk } from './walk.ts'

const MiB = 1024 ** 2
const signal = new AbortController().signal
let rig: Rig
let root: string

beforeAll(async () => {
  rig = await Rig.start('a', 'b')
  root = fs.mkdtempSync(path.join(tmpdir(), 'trees-'))
})
afterAll(async () => {
  await rig.stop()
  await removeTree(root)
})

const sh = (cwd: string, script: string) =>
  execFileSync('bash', ['-ec', script], { cwd, encoding: 'latin1', maxBuffer: 2 ** 28 })

function directory(script = ''): string {
  const created = fs.mkdtempSync(path.join(root, 'd'))
  sh(created, script)
  return created
}

const save = (from: string, more: Partial<SaveOptions> = {}) =>
  saveTree(from, {
    ...rig.agent('a'),
    blobs: rig.agent('a').blobs.lease(),
    scratch: root,
    budget: Infinity,
    stableMs: 0,
    signal,
    ...more,
  })

/** Restores on the node that did not save the tree. */
async function restored(tree: StoredTree, to = directory()): Promise<string> {
  const { blobs, space } = rig.agent('b')
  await restoreTree(readManifest(blobs, tree), to, { blobs, space, holders: ['a'], signal })
  return to
}

/** Describes a directory with GNU find, which shares no code with ours. Times are cut to microseconds. */
const described = (at: string, time = '%.17T@') =>
  sh(at, `find . -mindepth 1 -printf '%p %y %m ${time} %l\\0' -type f -execdir sha256sum -z {} +`)
    .split('\0')
    .sort()

const pathsOf = async (tree: StoredTree) =>
  (await gather(readManifest(rig.agent('a').blobs, tree))).map((entry) => entry.path)

const name = fc
  .oneof(
    fc.uint8Array({ minLength: 1, maxLength: 40 }).map((bytes) => Buffer.from(bytes)),
    fc
      .string({
        unit: fc.constantFrom('%', '25', '0A', 'a', '.', '-', ' ', '\\', '模', '😀', '\uffff'),
        maxLength: 6,
      })
      .map((text) => Buffer.from(text)),
  )
  .filter(
    (bytes) => !bytes.includes(0) && !bytes.includes(0x2f) && !/^\.{0,2}$/.test(bytes.toString('latin1')),
  )

interface Item {
  name: Buffer
  kind: 'small' | 'large' | 'sparse' | 'link' | 'directory' | 'deep'
  mode: number
  seconds: number
  content: Uint8Array
  target: Buffer
  /** Selects the parent among the directories created so far. */
  parent: number
}
const item = fc.record<Item>({
  name,
  kind: fc.constantFrom(
    'small',
    'small',
    'small',
    'large',
    'sparse',
    'link',
    'directory',
    'directory',
    'deep',
  ),
  mode: fc.integer({ min: 0, max: 0o777 }),
  seconds: fc.double({ min: 1e9, max: 2e9, noNaN: true }),
  content: fc.uint8Array({ maxLength: 200 }),
  target: fc.oneof(
    name,
    fc.constantFrom('/etc/passwd', '../..', 'a/../b').map((text) => Buffer.from(text)),
  ),
  parent: fc.nat(),
})

function build(at: string, items: readonly Item[]): void {
  const open = [fs.openSync(at, 'r')]
  const inside = (fd: number | undefined, bytes: Buffer) =>
    Buffer.concat([Buffer.from(`/proc/self/fd/${fd}/`), bytes])
  const created: [Buffer, Item][] = []
  for (const one of items) {
    const file = inside(open[one.parent % open.length], one.name)
    if (fs.lstatSync(file, { throwIfNoEntry: false })) continue
    created.push([file, one])
    if (one.kind === 'link') fs.symlinkSync(one.target, file)
    else if (one.kind === 'directory' || one.kind === 'deep') {
      // 25 names of 200 bytes are longer than PATH_MAX.
      for (let left = one.kind === 'deep' && open.length < 25 ? 25 : 1, next = file; left > 0; left--) {
        fs.mkdirSync(next)
        next = inside(open[open.push(fs.openSync(next, 'r')) - 1], Buffer.alloc(200, 'd'))
      }
    } else fs.writeFileSync(file, one.kind === 'large' ? randomBytes(MiB + 5) : one.content)
    if (one.kind === 'sparse') fs.truncateSync(file, 3 * MiB)
  }
  for (const [file, { kind, mode, seconds }] of created) {
    if (kind !== 'link') fs.chmodSync(file, mode | (kind === 'directory' || kind === 'deep' ? 0o500 : 0o400))
    fs.lutimesSync(file, seconds, seconds)
  }
  for (const fd of open) fs.closeSync(fd)
}

test(
  'saves a randomly generated directory and restores it unchanged on another node',
  { timeout: 120_000 },
  async () => {
    await fc.assert(
      fc.property(fc.array(item, { maxLength: 25, size: 'max' }), async (items) => {
        const from = directory()
        build(from, items)
        const { tree, unsaved } = await save(from)
        expect(unsaved).toBe(0)
        await validateManifest(rig.agent('a').blobs.read(tree.sha256))
        expect(described(await restored(tree))).toEqual(described(from))
      }),
      { numRuns: 15 },
    )
  },
)

test('encodes unusual file names in a saved directory reversibly, and leaves others unchanged', async () => {
  await fc.assert(
    fc.property(name, (bytes) => Buffer.from(decodeName(encodeName(bytes))).equals(bytes)),
    { numRuns: 2000 },
  )
  expect(['100%.txt', 'a%20b', '模型.pt'].map(encodeName)).toEqual(['100%.txt', 'a%20b', '模型.pt'])
})

test('keeps a sparse file sparse when it is replicated and restored', async () => {
  const { tree } = await save(directory('echo a > f; truncate -s 40M f; echo b >> f'))
  expect(await replicateTree(tree, { ...rig.agent('a'), key: 'k', patienceMs: 5000, signal })).toEqual([
    'a',
    'b',
  ])
  expect(parseInt(sh(await restored(tree), 'du -k f'))).toBeLessThan(1024)
  const [[blob] = ['']] = await gather(blobsOfTree(rig.agent('a').blobs, tree))
  expect(parseInt(sh(rig.agent('b').data, `du -k blobs/*/${blob}`))).toBeLessThan(2048)
})

test('saving a directory reports the files that cannot be saved and saves the rest', async () => {
  const from = directory(
    'echo weights > model; truncate -s 1T huge; mkfifo pipe; head -c 3M /dev/urandom > big',
  )
  const { tree, notes } = await save(from, { budget: 2 * MiB })
  expect(await pathsOf(tree)).toEqual(['model'])
  expect(notes).toEqual([
    expect.stringMatching(/^big .*storage quota/),
    expect.stringMatching(/^huge .*sparse file of 1 TiB/),
    'pipe (not a regular file)',
  ])
})

test('saves a large output file on a full disk only if it can be hard-linked instead of copied', async () => {
  const from = directory('echo weights > model; head -c 3M /dev/urandom > big')
  const space = { check: () => rig.agent('b').space.check() }
  rig.agent('b').space.full = true
  const copied = await save(from, { space })
  const linkInto = directory()
  const linked = await save(from, { space, linkInto })
  rig.agent('b').space.full = false
  expect([await pathsOf(copied.tree), copied.notes]).toEqual([
    ['model'],
    [expect.stringMatching(/^big .*disk space/)],
  ])
  expect(await pathsOf(linked.tree)).toEqual(['big', 'model'])
  const sha256 = hash('sha256', fs.readFileSync(path.join(from, 'big')))
  const { blobs } = rig.agent('a')
  await adoptStaged(linkInto, blobs.lease(), signal)
  expect(fs.statSync(blobs.local.pathOf(sha256)).ino).toBe(fs.statSync(path.join(from, 'big')).ino)
})

test('saving a directory does not hard-link a file that was just replaced by a symlink', async () => {
  const from = directory('head -c 3M /dev/urandom > big; ln -s /etc/passwd link')
  const linkInto = directory()
  const [big] = (await gather(walk(from, { signal }))).flat() as Found[]
  // The path is the file when it is opened, and the symlink when it is linked.
  const names = ['big', 'link'].map((one) => Buffer.from(path.join(from, one)))
  const found = Object.defineProperty({ ...big }, 'at', { get: () => names.shift() }) as Found
  await expect(capture(found, { ...rig.agent('a'), linkInto, signal })).rejects.toThrow(Changed)
  expect(fs.readdirSync(linkInto)).toEqual([])
})

test('skips very large sparse files when saving a directory', async () => {
  const from = directory('truncate -s 15G a b c; truncate -s 3G d; echo weights > model')
  const { notes, tree } = await save(from, { budget: 1000 })
  expect(tree.files).toBe(1)
  expect(notes.slice(2)).toEqual(['c (sparse file of 15 GiB)', 'd (sparse file of 3 GiB)'])
})

test('does not follow a symlink that replaces a directory during deletion', async () => {
  const fill = 'seq 3000 | xargs touch'
  const outside = directory(fill)
  const from = directory(`mkdir d; cd d; touch -d @5 ../old; ${fill}; touch -d @5 .`)
  const script = `echo; until [ d -nt old ] || [ ! -e d ]; do :; done; mv d moved && ln -s ${outside} d`
  const swapper = spawn('bash', ['-c', script], { cwd: from })
  const swapped = once(swapper, 'exit')
  await once(swapper.stdout, 'data')
  await removeTree(path.join(from, 'd')).catch(() => undefined)
  await swapped
  expect(fs.readdirSync(outside)).toHaveLength(3000)
})

/** File timestamps are coarse, so wait until earlier changes are clearly older than the next save. */
const tick = () => delay(50)

test('saving a directory again stores only changed files, even those with the same size and mtime', async () => {
  const from = directory(
    'head -c 2M /dev/urandom > big; for i in $(seq 50); do echo $i > f$i; done; touch -d @5 f7',
  )
  await tick()
  const first = await save(from)
  sh(from, 'echo x > f7; touch -d @5 f7; rm f8')
  const put = vi.spyOn(rig.agent('a').blobs, 'put')
  const second = await save(from, { previous: first.tree })
  const stored = await Promise.all(
    put.mock.results.map(async ({ value }) => ((await value) as { bytes: number }).bytes),
  )
  put.mockRestore()
  expect(stored).toEqual([2, expect.any(Number)])
  expect(described(await restored(second.tree))).toEqual(described(from))
})

describe('saving during writes', () => {
  test('saved outputs retain the previous files and checkpoints while new ones are being written', async () => {
    const from = directory('mkdir step1; echo one > step1/model; echo old > log')
    const { tree: previous } = await save(from)
    sh(from, 'rm -r step1; echo two > step2; echo new > log')
    const during = await save(from, { previous, stableMs: 3600_000, retainMs: 60_000 })
    expect(during.changing).toEqual(['log', 'step2'])
    expect(sh(await restored(during.tree), 'cat log step1/model; ls')).toBe('old\none\nlog\nstep1\n')
    await tick()
    const after = await save(from, { previous: during.tree, stableMs: 10, retainMs: 60_000 })
    expect(await pathsOf(after.tree)).toEqual(['log', 'step2'])
  })

  test('saves a new checkpoint directory completely or not at all', async () => {
    const from = directory('mkdir step1 step2; echo > step1/config; echo > step2/config')
    const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 60_000)
    onTestFinished(() => now.mockRestore())
    await tick()
    sh(from, 'echo > step2/weights')
    const stableMs = Date.now() - fs.statSync(path.join(from, 'step2/weights')).ctimeMs + 2
    const during = await save(from, { stableMs, fillMs: 120_000 })
    expect([await pathsOf(during.tree), during.changing]).toEqual([['step1', 'step1/config'], ['step2']])
    expect(await pathsOf((await save(from, { stableMs, fillMs: 1000 })).tree)).not.toContain('step2/config')
    sh(from, 'mv step2 results')
    expect(await pathsOf((await save(from, { stableMs, fillMs: 1000 })).tree)).toContain('results/config')
  })

  test('saving a directory skips a file that changes while it is copied', async () => {
    const from = directory('head -c 3M /dev/urandom > big')
    await tick()
    const space = { check: () => fs.appendFileSync(path.join(from, 'big'), 'more') }
    expect(await save(from, { space, stableMs: 10 })).toMatchObject({ tree: { files: 0 }, changing: ['big'] })
  })

  test('saves no files from outside a directory when a path is replaced by a symlink', async () => {
    const outside = directory('echo SECRET > f; echo SECRET > g')
    const from = directory('mkdir d; echo inside > d/f; echo inside > d/g')
    const skip: SaveOptions['skip'] = ({ entry }) => {
      if (entry.path === 'd') sh(from, `mv d moved; ln -s ${outside} d`)
      if (entry.path === 'd/g') sh(from, `ln -sf ${outside}/g moved/g`)
      return false
    }
    expect(sh(await restored((await save(from, { skip })).tree), 'grep -r . .')).toBe('./d/f:inside\n')
  })
})

test('restoring a saved directory replaces existing symlinks instead of following them', async () => {
  const outside = directory('echo safe > f')
  const { tree } = await save(directory('mkdir d; echo new > d/f; echo new > f'))
  const to = await restored(tree, directory(`ln -s ${outside} d; ln -s ${outside}/f f`))
  expect([sh(outside, 'cat f'), sh(to, 'cat f d/f')]).toEqual(['safe\n', 'new\nnew\n'])
})

test("builds a tar archive from another node's copy when the local data is corrupt", async () => {
  const { tree } = await save(directory(`echo ${randomBytes(8).toString('hex')} > a; echo b > b`))
  const { blobs, data } = rig.agent('a')
  await replicateTree(tree, { blobs, key: 'k', patienceMs: 5000, signal })
  const [[pack] = ['']] = await gather(blobsOfTree(blobs, tree))
  const read = async () => buffer(tarOf(await TreeView.open(blobs, tree), ''))
  const intact = await read()
  sh(data, `printf X | dd conv=notrunc status=none of=blobs/${pack.slice(0, 2)}/${pack}`)
  expect(intact.equals(await read())).toBe(true)
})

test('exports a saved directory as a GNU-compatible tar archive that supports byte ranges', async () => {
  const long = 'n'.repeat(200)
  const from = directory(
    `mkdir -p d/empty d/${long}; echo x > d/${long}/$'\\xff\\n'; ln -s ${long} d/link; head -c 2M /dev/urandom > d/模型; chmod 750 d/模型`,
  )
  const view = await TreeView.open(rig.agent('b').blobs, (await save(from)).tree)
  const whole = await buffer(tarOf(view, 'd'))
  expect(whole.length).toBe(await tarSize(view, 'd'))
  const cuts = [0, 700, MiB + 3, whole.length]
  const parts = await Promise.all(
    cuts.slice(1).map((end, at) => buffer(tarOf(view, 'd', { start: cuts[at] ?? 0, end: end - 1 }))),
  )
  expect(Buffer.concat(parts).equals(whole)).toBe(true)
  const to = directory()
  execFileSync('tar', ['-xp'], { cwd: to, input: whole })
  expect(described(to, '%Ts')).toEqual(described(from, '%Ts'))
})

describe('the view of outputs', () => {
  const listed = async (view: TreeView, at: string, childrenOnly = false) =>
    (await gather(view.list(at, { childrenOnly }))).map(({ entry }) => entry.path)

  test('lists saved /code and /output files together, and follows no symlinks out of them', async () => {
    const from =
      directory(`mkdir -p code/{logs,ckpt/7} output/logs; echo c > code/logs/a; echo o > output/logs/a; echo m > code/ckpt/7/m
      ln -s /code/ckpt/7 output/latest; ln -s ../../../../etc/passwd output/up; ln -s loop output/loop; ln -s /etc/passwd output/abs`)
    const view = await TreeView.ofOutputs(rig.agent('a').blobs, (await save(from)).tree)
    expect(await listed(view, '', true)).toEqual(['ckpt', 'logs~code', 'abs', 'latest', 'logs', 'loop', 'up'])
    expect(await listed(view, 'latest')).toEqual(['latest/m'])
    const digests = await Promise.all(
      ['logs/a', 'logs~code/a', 'latest/m', 'up', 'loop', 'abs'].map(
        async (at) => (await view.find(at))?.sha256,
      ),
    )
    expect(digests).toEqual([
      ...['o\n', 'c\n', 'm\n'].map((text) => hash('sha256', text)),
      undefined,
      undefined,
      undefined,
    ])
  })

  test('stops resolving a symlink in saved outputs when it has too many path components', async () => {
    const from = directory(`mkdir -p output/a; cd output; touch f; ln -s ${'a/../'.repeat(20)}f near
      ln -s ${'a/../'.repeat(800)}f far`)
    const view = await TreeView.ofOutputs(rig.agent('a').blobs, (await save(from)).tree)
    expect([(await view.find('near'))?.type, await view.find('far')]).toEqual(['file', undefined])
  })

  test('finds one of 10,000 saved files by reading only a small part of the file list', async () => {
    const { blobs } = rig.agent('a')
    const files = Object.fromEntries(Array.from({ length: 10_000 }, (_, n) => [`d${n % 7}/f${n}`, '']))
    const entries = entriesOf(files, 'output/', () => ({ sha256: hash('sha256', ''), bytes: 0 }))
    const manifest = await blobs.put(Readable.from([manifestOf(entries)]))
    const tree = { ...manifest, holders: [] }
    expect(await listed(await TreeView.ofOutputs(blobs, tree), '', true)).toHaveLength(7)
    const open = vi.spyOn(blobs, 'open')
    expect(await (await TreeView.ofOutputs(blobs, tree)).find('d3/f9999')).toBeDefined()
    const read = open.mock.calls.reduce(
      (sum, [, , range]) => sum + (range ? range.end - range.start : Infinity),
      0,
    )
    open.mockRestore()
    expect(read).toBeLessThan(manifest.bytes / 5)
  })
})

const file = { type: 'file', mode: 0o644, mtime_us: 0, bytes: 0, sha256: '0'.repeat(64) }
const link = { type: 'symlink', mode: 0o777, mtime_us: 0, bytes: 0, target: '/etc' }
test.each([
  [[{ ...file, path: '../a' }], /relative path/],
  [[{ ...file, path: 'a/b' }], /parent directory/],
  [
    [
      { ...link, path: 'a' },
      { ...file, path: 'a/passwd' },
    ],
    /parent directory/,
  ],
  [
    [
      { ...file, path: 'a' },
      { ...file, path: 'a' },
    ],
    /not in order/,
  ],
  [[{ ...file, path: 'a%00' }], /not escaped/],
  [[{ ...file, path: 'n'.repeat(256) }], /longer than 255/],
  [[{ ...file, path: 'a', type: 'deleted' }], /\/type/],
  [[{ ...file, path: 'a', bytes: 5, parts: [[file.sha256, 0, 4]] }], /do not add up/],
])('rejects the invalid file list %j of an uploaded directory', async (entries, problem) => {
  await expect(validateManifest(Readable.from([Buffer.from(manifestOf(entries))]))).rejects.toThrow(problem)
})

test('reuses the packs of a resumed job on another node, and saves without them if they are gone', async () => {
  const { tree } = await save(directory(`echo ${crypto.randomUUID()} > kept; echo 1 > changed`))
  const copy = await restored(tree)
  sh(copy, 'echo 22 > changed')
  const { blobs } = rig.agent('b')
  const previous = { ...tree, holders: ['a'], as_of: new Date(Date.now() + 1).toISOString() }
  const packOf = async (of: StoredTree) => (await gather(readManifest(blobs, of))).at(-1)?.parts?.[0]?.[0]
  const again = async () => packOf((await save(copy, { blobs, previous, sharesPacks: true })).tree)
  const pack = await packOf(previous)
  const open = blobs.open.bind(blobs)
  const spy = vi
    .spyOn(blobs, 'open')
    .mockImplementation((...args) => (args[0] === pack ? Promise.reject(new Error('gone')) : open(...args)))
  expect(await again().finally(() => spy.mockRestore())).not.toBe(pack)
  expect(await again()).toBe(pack)
})
