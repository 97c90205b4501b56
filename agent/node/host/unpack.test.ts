import { createHash, randomBytes } from 'node:crypto'
import { lstatSync, readdirSync } from 'node:fs'
import { lstat, mkdtemp, readdir, readFile, readlink, rm, stat, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { Readable } from 'node:stream'
import { gzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import { Header } from 'tar'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { ProblemError } from '../../../contract/index.ts'
import { defaultUnpackLimits, EntryChecker, EntryWriter, unpack } from './unpack.ts'

interface Crafted {
  path: string
  type?: 'File' | 'Directory' | 'SymbolicLink' | 'Link' | 'FIFO' | 'CharacterDevice' | 'BlockDevice'
  linkpath?: string
  content?: string
  mode?: number
}

/** Builds a tar file with exactly these entries, even invalid ones. */
function archive(entries: readonly Crafted[]): Buffer {
  const blocks = entries.flatMap(({ path: name, type = 'File', linkpath, content = '', mode = 0o644 }) => {
    const header = new Header({
      path: name,
      type,
      linkpath,
      mode,
      size: content.length,
      uid: 4711,
      gid: 4711,
      mtime: new Date(0),
    })
    header.encode()
    return [
      header.block ?? Buffer.alloc(0),
      Buffer.from(content),
      Buffer.alloc((512 - (content.length % 512)) % 512),
    ]
  })
  return Buffer.concat([...blocks, Buffer.alloc(1024)])
}

let root: string
let code: string
beforeEach(async () => {
  root = await mkdtemp(path.join(os.tmpdir(), 'unpack-'))
  code = path.join(root, 'a', 'code')
})
afterEach(() => rm(root, { recursive: true }))

/** Lists everything below the root, to detect files written outside the target. */
const tree = async () => (await readdir(root, { recursive: true })).toSorted()
const limits = { files: 100, bytes: 10_000 }
const ample = { check: () => undefined }

describe('archive extraction', () => {
  const good = archive([
    { path: './', type: 'Directory', mode: 0o700 },
    { path: 'train.py', content: 'print(1)\n', mode: 0o600 },
    { path: 'data/deep/', type: 'Directory' },
    { path: 'data/deep/a.csv', content: 'a,b\n' },
    { path: 'run.sh', content: '#!/bin/sh\n', mode: 0o4755 },
    { path: 'data/deep/up', type: 'SymbolicLink', linkpath: '../../train.py' },
    { path: 'same.py', type: 'Link', linkpath: 'train.py' },
  ])

  test.each([
    ['plain', good],
    ['with gzip', gzipSync(good)],
  ])('unpacks an archive (%s) and returns its SHA-256', async (_, bytes) => {
    const digest = await unpack(
      Readable.from([bytes.subarray(0, 700), bytes.subarray(700)]),
      code,
      ample,
      limits,
    )
    expect(digest).toBe(createHash('sha256').update(bytes).digest('hex'))
    expect(await readFile(path.join(code, 'train.py'), 'utf8')).toBe('print(1)\n')
    expect(await readFile(path.join(code, 'same.py'), 'utf8')).toBe('print(1)\n')
    expect(await readlink(path.join(code, 'data/deep/up'))).toBe('../../train.py')
    expect(await readFile(path.join(code, 'data/deep/up'), 'utf8')).toBe('print(1)\n')
  })

  test('makes unpacked files world-readable and clears the setuid bit', async () => {
    await unpack(Readable.from([good]), code, ample, limits)
    const mode = async (name: string) => (await stat(path.join(code, name))).mode & 0o7777
    expect(await mode('.')).toBe(0o777)
    expect(await mode('train.py')).toBe(0o644)
    expect(await mode('run.sh')).toBe(0o755)
    expect((await stat(path.join(code, 'run.sh'))).uid).toBe(process.getuid?.())
  })

  test("ignores the service's umask", async () => {
    const before = process.umask(0o077)
    await unpack(Readable.from([archive([{ path: 'a/b/c' }])]), code, ample, limits).finally(() =>
      process.umask(before),
    )
    const modes = await Promise.all(['a', 'a/b', 'a/b/c'].map((name) => stat(path.join(code, name))))
    expect(modes.map(({ mode }) => mode & 0o777)).toEqual([0o755, 0o755, 0o644])
  })

  test('unpacking an archive removes files left by an earlier extraction', async () => {
    await unpack(Readable.from([archive([{ path: 'old' }])]), code, ample, limits)
    await unpack(Readable.from([archive([{ path: 'new' }])]), code, ample, limits)
    expect(await readdir(code)).toEqual(['new'])
  })

  const refused: [string, Crafted[], RegExp][] = [
    ['an absolute path', [{ path: '/tmp/evil' }], /outside/],
    ['a path that starts with ..', [{ path: '../evil' }], /outside/],
    ['a path that escapes through .. in the middle', [{ path: 'a/../../evil' }], /outside/],
    ['an absolute link', [{ path: 'l', type: 'SymbolicLink', linkpath: '/etc/passwd' }], /outside/],
    [
      'a symlink that escapes through ..',
      [{ path: 'a/l', type: 'SymbolicLink', linkpath: '../../evil' }],
      /outside/,
    ],
    ['a symlink named "."', [{ path: '.', type: 'SymbolicLink', linkpath: 'a' }], /path/],
    [
      'a symlink in place of a directory',
      [{ path: 'd/f' }, { path: 'd', type: 'SymbolicLink', linkpath: 'a' }],
      /is a directory/,
    ],
    ['a hard link to a directory', [{ path: 'l', type: 'Link', linkpath: '.' }], /points to a directory/],
    ['an empty link', [{ path: 'l', type: 'SymbolicLink', linkpath: '' }], /linkpath required/],
    [
      'a symlink that escapes through another symlink',
      [
        { path: 'x', type: 'SymbolicLink', linkpath: '.' },
        { path: 'd/e/y', type: 'SymbolicLink', linkpath: '../../x/..' },
      ],
      /outside/,
    ],
    [
      'a file below a symlink',
      [
        { path: 'l', type: 'SymbolicLink', linkpath: 'd' },
        { path: 'l/file', content: 'x' },
      ],
      /inside a symlink/,
    ],
    [
      'a symlink below a symlink',
      [
        { path: 'x', type: 'SymbolicLink', linkpath: '.' },
        { path: './x/./y', type: 'SymbolicLink', linkpath: '../z' },
      ],
      /inside a symlink/,
    ],
    [
      'a file that overwrites a symlink',
      [
        { path: 'l', type: 'SymbolicLink', linkpath: 'target' },
        { path: 'l', content: 'x' },
      ],
      /inside a symlink/,
    ],
    ['a hard link to an outside file', [{ path: 'l', type: 'Link', linkpath: '../../evil' }], /outside/],
    ['an absolute hard link', [{ path: 'l', type: 'Link', linkpath: '/etc/passwd' }], /outside/],
    [
      'a hard link to a symlink',
      [
        { path: 'd/e/l', type: 'SymbolicLink', linkpath: '../../f' },
        { path: 'm', type: 'Link', linkpath: 'd/e/l' },
      ],
      /outside/,
    ],
    ['a pipe', [{ path: 'p', type: 'FIFO' }], /not a file, directory or link/],
    ['a character device', [{ path: 'p', type: 'CharacterDevice' }], /not a file, directory or link/],
    ['a block device', [{ path: 'p', type: 'BlockDevice' }], /not a file, directory or link/],
    ['too many files', Array.from({ length: 101 }, (_, i) => ({ path: `f${i}` })), /more than 100 files/],
    [
      'too many bytes',
      [
        { path: 'a', content: 'x'.repeat(6000) },
        { path: 'b', content: 'x'.repeat(6000) },
      ],
      /more than 10000 bytes/,
    ],
  ]
  test.each(refused)('rejects an entire archive that contains %s', async (_, entries, message) => {
    const before = [{ path: 'harmless', content: 'x' }, ...entries]
    await expect(unpack(Readable.from([archive(before)]), code, ample, limits)).rejects.toThrow(message)
    expect(await tree()).toEqual(['a'])
    await expect(unpack(Readable.from([gzipSync(archive(before))]), code, ample, limits)).rejects.toThrow(
      message,
    )
    expect(await tree()).toEqual(['a'])
  })

  test.each([
    ['a file that is not an archive', Buffer.from('not a tar file'.repeat(100))],
    ['a truncated archive', good.subarray(0, 1500)],
    ['a truncated gzip archive', gzipSync(good).subarray(0, 100)],
    ['a corrupt gzip archive', Buffer.concat([gzipSync(good).subarray(0, 40), Buffer.alloc(50, 7)])],
  ])('unpacking an archive rejects %s and leaves no files', async (_, bytes) => {
    await expect(unpack(Readable.from([bytes]), code, ample, limits)).rejects.toThrow()
    expect(await tree()).toEqual(['a'])
  })

  test('leaves no files when the download of an archive is interrupted', async () => {
    async function* broken() {
      yield good.subarray(0, 1500)
      throw new Error('connection lost')
    }
    await expect(unpack(Readable.from(broken()), code, ample, limits)).rejects.toThrow('connection lost')
    expect(await tree()).toEqual(['a'])
  })
})

describe('attack: a decompression bomb', () => {
  const floor = 64 * 1024
  /** Returns the free bytes of a simulated 1 MiB disk that holds only the unpacked files. */
  const free = () => {
    const names = readdirSync(code, { recursive: true, encoding: 'utf8' })
    return names.reduce((left, name) => left - lstatSync(path.join(code, name)).size, 1024 ** 2)
  }

  test.each([
    ['one file', [{ path: 'one', content: randomBytes(9000).toString('hex') + '\0'.repeat(4 * 1024 ** 2) }]],
    ['many files', Array.from({ length: 80 }, (_, i) => ({ path: `z${i}`, content: '\0'.repeat(100_000) }))],
  ])('aborts and deletes a decompression bomb with %s when disk space is low', async (_, entries) => {
    let least = Infinity
    const check = () => {
      least = Math.min(least, free())
      if (least < floor) throw new ProblemError('disk_low', 'the floor is reached')
    }
    const bomb = gzipSync(archive(entries))
    expect(bomb.length).toBeLessThan(floor)
    // Small chunks simulate a slow network, because each chunk is unpacked in one step.
    const pieces = Array.from({ length: Math.ceil(bomb.length / 32) }, (_, i) =>
      bomb.subarray(i * 32, i * 32 + 32),
    )
    await expect(unpack(Readable.from(pieces), code, { check })).rejects.toMatchObject({ code: 'disk_low' })
    // Unpacking stopped soon after the free space fell below the minimum.
    expect(least).toBeLessThan(floor)
    expect(least).toBeGreaterThan(-floor)
    expect(await tree()).toEqual(['a'])
  })
})

test('never accepts an archive whose symlinks lead outside the target directory', async () => {
  const part = fc.constantFrom('a', 'b', 'c', '..', '.')
  const route = fc.array(part, { minLength: 1, maxLength: 5 }).map((parts) => parts.join('/'))
  const entry = fc.record({
    path: route,
    type: fc.constantFrom('File' as const, 'Directory' as const, 'SymbolicLink' as const),
    linkpath: route,
  })
  await fc.assert(
    fc.property(fc.array(entry, { maxLength: 8 }), async (entries) => {
      const bytes = archive(
        entries.map((e) => (e.type === 'SymbolicLink' ? e : { path: e.path, type: e.type })),
      )
      if (!(await unpack(Readable.from([bytes]), code, ample, limits).catch(() => undefined))) return
      // Write through every symlink, so that an escape leaves a file outside.
      for (const name of await readdir(code, { recursive: true }))
        if ((await lstat(path.join(code, name))).isSymbolicLink())
          await writeFile(path.join(code, name, 'probe'), 'x').catch(() =>
            writeFile(path.join(code, name), 'x').catch(() => undefined),
          )
      const outside = (await tree()).filter(
        (name) => name !== 'a' && name !== 'a/code' && !name.startsWith('a/code/'),
      )
      expect(outside).toEqual([])
    }),
    { numRuns: 150 },
  )
})

test('applies the file and byte limits to the total of all archive entries', () => {
  const checker = new EntryChecker({ files: 2, bytes: 10 })
  expect(checker.check({ path: 'a', type: 'File', size: 5 })).toBeUndefined()
  expect(checker.check({ path: 'b', type: 'File', size: 6 })).toMatch('more than 10 bytes')
  expect(checker.check({ path: 'c', type: 'File', size: 0 })).toMatch('more than 2 files')
})

test('leaves no truncated file when the disk fills up during an entry', async () => {
  const check = () => {
    if (lstatSync(path.join(code, 'model'), { throwIfNoEntry: false })?.size) throw new Error('no space')
  }
  const writer = new EntryWriter(code, defaultUnpackLimits, { check })
  const content = Readable.from([Buffer.from('a'), Buffer.from('b')])
  await expect(writer.write({ path: 'model', type: 'File', size: 2 }, content)).rejects.toThrow('no space')
  expect(await readdir(code)).toEqual([])
})
