import { mkdir, mkdtemp, readdir, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Readable } from 'node:stream'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { World } from '../api/testing/world.ts'
import type { Remote } from '../external-storage/remote.ts'

let world: World
let share: string
let remote: Remote
const at = (name: string) => path.join(share, name)
beforeEach(async () => {
  world = await World.create(1)
  share = await mkdtemp(path.join(tmpdir(), 'share-'))
  const spec = { type: 'nfs', url: share } as const
  const target = { url: 'nfs://nfs/outputs', storage: 'admin/nfs', spec, key: 'outputs', user: 'admin' }
  const { outputStorage } = world.deps()
  await outputStorage.prepare(target)
  remote = await outputStorage.connect(target)
})
afterEach(async () => {
  await world.close()
  await rm(share, { recursive: true })
})

test('users who mount an NFS share cannot read the job outputs that the cluster stores there', async () => {
  await remote.write('outputs/task/log', Readable.from(['private']))
  expect((await stat(at('outputs/task/log'))).mode & 0o077).toBe(0)
})

test("a symlink cannot make the agent read or delete a user's files on shared output storage", async () => {
  await mkdir(at('ana'))
  await writeFile(at('ana/thesis'), 'private')
  await symlink('../ana', at('outputs/task'))
  await expect(remote.delete('outputs/task/thesis')).rejects.toThrow('symlink')
  await expect(remote.read('outputs/task/thesis')).rejects.toThrow('symlink')
  expect(await Array.fromAsync(remote.children('outputs'))).toMatchObject([{ name: 'README.txt' }])
  expect(await readdir(at('ana'))).toEqual(['thesis'])
})
