import { execFileSync } from 'node:child_process'
import { mkdir, mkdtemp, readdir, realpath, rm, symlink, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { Map as ImmutableMap } from 'immutable'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { UserRow } from '../../../state/state.ts'
import { groupsOf } from './groups.ts'
import { makeMountPoint } from '../../inputs/mount-points.ts'
import { PathResolver } from './resolver.ts'

let top: string
const at = (name: string) => path.join(top, name)

beforeAll(async () => {
  top = await realpath(await mkdtemp(path.join(os.tmpdir(), 'paths-')))
  for (const name of ['nfs/v3/raw', 'outside', 'agent/blobs', 'code'])
    await mkdir(at(name), { recursive: true })
  await writeFile(at('nfs/v3/labels.csv'), '')
  execFileSync('mkfifo', [at('nfs/pipe')])
  const links = {
    data: 'nfs',
    system: '/etc',
    'nfs/latest': 'v3',
    'nfs/v3/up': '..',
    'nfs/absolute': at('data/v3'),
    'nfs/out': '../outside',
    'nfs/etc': '/etc',
    'nfs/loop': 'loop',
    'code/datasets': at('outside'),
  }
  for (const [name, target] of Object.entries(links)) await symlink(target, at(name))
})
afterAll(() => rm(top, { recursive: true }))

test("follows symlinks in a mount's host path only within the allowed directory", async () => {
  const expected = {
    data: at('nfs'),
    'data/latest/raw': at('nfs/v3/raw'),
    'data/absolute/labels.csv': at('nfs/v3/labels.csv'),
    'data/v3/up/v3': at('nfs/v3'),
    'data/out': 'symlink',
    'data/etc/passwd': 'symlink',
    'data/loop': 'symlink',
    'data/v4': 'missing',
    'data/v3/labels.csv/x': 'missing',
    'data/pipe': 'forbidden',
    system: 'forbidden',
    'agent/blobs': 'forbidden',
  }
  const requests = Object.keys(expected).map((name) => ({
    root: at(name.split('/')[0] ?? ''),
    path: at(name),
  }))
  const results = await new PathResolver(at('agent')).resolve(requests, new AbortController().signal)
  expect(results.map(({ real, status }) => real ?? status)).toEqual(Object.values(expected))
})

test("a symlink in a job's uploaded code cannot redirect a mount point", async () => {
  const launch = { codeFolder: at('code'), outputFolder: at('output') }
  expect(await makeMountPoint(launch, '/code/datasets/wiki', 'directory')).toBe(true)
  expect(await makeMountPoint(launch, '/mnt/data', 'directory')).toBe(false)
  expect(await readdir(at('code/datasets'))).toEqual(['wiki'])
  expect(await readdir(at('outside'))).toEqual([])
})

test('does not add a task to privileged host groups such as docker', async () => {
  await writeFile(at('group'), 'docker:x:998:ana\nlab:x:2001:\n')
  const users = ImmutableMap([['ana', { groups: [998, 2001] } as unknown as UserRow]])
  expect(await groupsOf({ users }, 'ana', at('group'))).toEqual({ groups: [2001], withheld: [998] })
})
