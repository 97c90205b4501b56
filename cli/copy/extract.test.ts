import { mkdir, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { Readable } from 'node:stream'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { tarEnd, tarHeader, tarPadding } from '../../contract/trees/tar-writer.ts'
import { remoteOf } from '../commands/connect/cp.ts'
import { extract } from './extract.ts'
import type { TarEntry } from './tar-format.ts'

let root: string
let skipped: string[]
beforeEach(async () => {
  root = await mkdtemp(path.join(os.tmpdir(), 'submarine-cp-'))
  await mkdir(`${root}/outside`)
  await writeFile(`${root}/outside/key`, 'mine')
  skipped = []
})
afterEach(() => rm(root, { recursive: true }))

const entry = (name: string, type: TarEntry['type'], link = '', mode = 0o755) => {
  const content = Buffer.from(type === 'File' ? 'theirs' : '')
  const header = tarHeader({
    path: name,
    type,
    linkpath: link,
    mode,
    mtime: new Date(),
    size: content.length,
  })
  return Buffer.concat([header, content, tarPadding(content.length)])
}
const unpack = (top: string, ...blocks: Buffer[]) =>
  extract(Readable.from(blocks), {
    top,
    destination: `${root}/copy`,
    tally: { files: 0, total: undefined, add: () => undefined, skip: (name) => void skipped.push(name) },
  })

it('`cp` writes nothing outside the destination when it extracts a malicious archive', async () => {
  await mkdir(`${root}/copy`)
  await symlink('../outside', `${root}/copy/earlier`)
  await unpack(
    './out',
    entry('./out/', 'Directory'),
    entry('./out/../outside/key', 'File'),
    entry('./out/../', 'Directory'),
    entry(`${root}/outside/key`, 'File'),
    entry('./outside/key', 'File'),
    entry('./out/link', 'SymbolicLink', '../outside'),
    entry('./out/link/key', 'File'),
    entry('./out/link/', 'Directory'),
    entry('./out/link/new', 'File'),
    entry('./out/earlier/', 'Directory'),
    entry('./out/earlier/key', 'File'),
    entry('./out/swapped/', 'Directory'),
    entry('./out/swapped', 'SymbolicLink', '../outside'),
    entry('./out/swapped/key', 'File'),
    entry('./out/through', 'SymbolicLink', '../outside/key'),
    entry('./out/through', 'File'),
    entry('./out/hard', 'Link', './out/link/key'),
    entry('./out/device', 'CharacterDevice'),
    entry('./out/setuid', 'File', '', 0o4755),
    tarEnd,
  )
  expect(await readdir(root)).toEqual(['copy', 'outside'])
  expect(await readdir(`${root}/outside`)).toEqual(['key'])
  expect(await readFile(`${root}/outside/key`, 'utf8')).toBe('mine')
  expect(await readdir(`${root}/copy`)).toEqual(['earlier', 'link', 'setuid', 'swapped', 'through'])
  expect((await stat(`${root}/copy/setuid`)).mode & 0o7777).toBe(0o755)
  expect(skipped).toHaveLength(12)
})

it('`cp` rejects an archive that would turn the destination into a symlink', async () => {
  expect(await unpack('./out', entry('./out', 'SymbolicLink', 'outside'), tarEnd)).toBe('outside')
  expect(await unpack('./out', entry('./out/', 'SymbolicLink', 'outside'), tarEnd)).toBe('outside')
  expect(await readdir(root)).toEqual(['outside'])
})

it('an interrupted `cp` leaves the existing destination file unchanged', async () => {
  await writeFile(`${root}/copy`, 'old')
  await expect(unpack('./out', entry('./out', 'File').subarray(0, -510))).rejects.toThrow('ended early')
  expect(await readFile(`${root}/copy`, 'utf8')).toBe('old')
  expect(await readdir(root)).toEqual(['copy', 'outside'])
})

it.each([
  ['train:/output/a:b', 'linux', { experiment: 'train', path: '/output/a:b' }],
  ['train:', 'win32', { experiment: 'train', path: '.' }],
  ['train:a\\b', 'win32', { experiment: 'train', path: 'a/b' }],
  ['train:a\\b', 'linux', { experiment: 'train', path: 'a\\b' }],
  ['a:/output', 'linux', { experiment: 'a', path: '/output' }],
  ['C:/data', 'win32', undefined],
  ['C:data', 'win32', undefined],
  ['C:\\data', 'linux', undefined],
  ['./train:1', 'linux', undefined],
] as const)('parses the `cp` argument %s on %s', (given, platform, expected) => {
  expect(remoteOf(given, platform)).toEqual(expected)
})
