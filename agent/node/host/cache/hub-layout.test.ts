import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { beforeEach, expect, it } from 'vitest'
import { cachedCommits, defaultCommit, type MountedCommit, writeHubCache } from './hub-layout.ts'

const first = 'a'.repeat(40)
const second = 'b'.repeat(40)
let root = ''
beforeEach(async () => {
  root = await mkdtemp(path.join(os.tmpdir(), 'hub-layout-'))
  return () => rm(root, { recursive: true })
})

const mounted = (commit: string, revision: string, file: string, location = root): MountedCommit => ({
  model: 'ana/tiny@1',
  names: ['org/tiny'],
  commit,
  revision,
  files: [{ path: file, sha256: commit, location }],
})

it('points main of a hub cache to the import of that branch, or else to the first one', async () => {
  const pinned = mounted(first, first, 'a')
  await writeHubCache(`${root}/one`, [pinned])
  await writeHubCache(`${root}/two`, [pinned, mounted(second, 'main', 'a')])
  expect(await readFile(`${root}/one/models--org--tiny/refs/main`, 'utf8')).toBe(first)
  expect(await readFile(`${root}/two/models--org--tiny/refs/main`, 'utf8')).toBe(second)
})

it('writes nothing outside a hub cache, whatever the names of the files', async () => {
  const paths = ['a/through-link', 'a', 'a/again', '../../../../escaped']
  await writeHubCache(
    `${root}/cache`,
    paths.map((at) => mounted(first, 'main', at)),
  )
  expect(await readdir(root)).toEqual(['cache'])
})

it("finds other weights in a task's hub cache, without following its symlinks", async () => {
  await writeHubCache(root, [mounted(first, 'main', 'model.safetensors')])
  const snapshots = `${root}/models--org--tiny/snapshots`
  await mkdir(`${snapshots}/${second}/unet`, { recursive: true })
  await symlink('../../../blobs/new', `${snapshots}/${second}/unet/model.safetensors`)
  await writeFile(`${snapshots}/${second}/README.md`, '')
  await symlink(second, `${snapshots}/${'c'.repeat(40)}`)
  expect(await cachedCommits(root, 'org/tiny', new Set([first]))).toEqual(
    new Map([
      [first, undefined],
      [second, 'unet/model.safetensors'],
    ]),
  )
})

it("never prefers another member's commit to one that the user has pinned", () => {
  const own = { model: 'ana/net@1', names: ['org/net'], commit: 'a', revision: 'v1', files: [] }
  const foreign = { ...own, commit: 'b', revision: 'main', isForeign: true }
  expect([defaultCommit([foreign, own], 'org/net'), defaultCommit([foreign], 'org/net')]).toEqual(['a', 'b'])
})
