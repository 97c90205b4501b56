import { execFileSync } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, rename, rm, symlink, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { needs } from '../../../../test/setup/needs.ts'
import { Share } from '../../../store/shares/share.ts'
import { SharedVolume } from '../../volumes/shared-volume.ts'
import { unpin } from './pins.ts'
import { PathResolver } from './resolver.ts'

describe('host paths', needs.namespaces, () => {
  const never = new AbortController().signal
  let top: string
  const at = (name: string) => path.join(top, name)

  beforeAll(async () => {
    top = await mkdtemp(path.join(os.tmpdir(), 'pins-'))
    // The mount uses shared propagation, as on a host with systemd.
    execFileSync('mount', ['-t', 'tmpfs', '--make-shared', 'tmpfs', top])
    for (const name of ['agent', 'pins/1', 'data/wiki/disk', 'data/nfs'])
      await mkdir(at(name), { recursive: true })
  })
  afterAll(async () => {
    execFileSync('umount', ['--lazy', top])
    await rm(top, { recursive: true })
  })

  test('keeps the original directory mounted when its path is replaced by a symlink', async () => {
    execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', at('data/wiki/disk')])
    await writeFile(at('data/wiki/disk/page'), '')
    const request = { root: at('data'), path: at('data/wiki'), pin: at('pins/1/0') }
    expect(await new PathResolver(at('agent')).resolve([request], never)).toEqual([
      { status: 'found', real: at('data/wiki'), isDirectory: true },
    ])
    await rename(at('data/wiki'), at('data/moved'))
    await symlink('/etc', at('data/wiki'))
    expect(await readdir(at('pins/1/0/disk'))).toEqual(['page'])
    await unpin(at('pins/1'))
    expect(await readdir(top)).not.toContain('pins')
    expect(await readdir(at('data/moved/disk'))).toEqual(['page'])
  })

  /** A FUSE mount without a server behaves like a dead NFS server. */
  function hang(directory: string): void {
    const fuse = openSync('/dev/fuse', 'r+')
    onTestFinished(() => {
      closeSync(fuse)
      execFileSync('umount', ['--lazy', directory])
    })
    const options = 'fd=3,rootmode=40000,user_id=0,group_id=0'
    execFileSync('mount', ['-i', '-t', 'fuse', '-o', options, 'dead', directory], {
      stdio: ['ignore', 'ignore', 'pipe', fuse],
    })
  }

  test(
    'a hung file system does not block resolving mount paths on other file systems',
    needs.fuse,
    async () => {
      hang(at('data/nfs'))
      const requests = ['data/nfs/a', 'data/nfs/b', 'data'].map((name) => ({
        root: at('data'),
        path: at(name),
      }))
      const results = await new PathResolver(at('agent'), 1500).resolve(requests, never)
      expect(results.map(({ status }) => status)).toEqual(['unresponsive', 'unresponsive', 'found'])
    },
  )

  test(
    'gives up on many volumes of a hung file system without starting a process for each',
    needs.fuse,
    async () => {
      hang(at('data/nfs'))
      const paths = new PathResolver(undefined, 1000)
      const opened = Array.from({ length: 500 }, (_, n) =>
        new SharedVolume(at(`data/nfs/${n}`), 1500, paths).open({ uid: 1500, isNew: true }, never),
      )
      expect(new Set((await Promise.all(opened)).map(({ status }) => status))).toEqual(
        new Set(['unresponsive']),
      )
    },
  )

  test('gives up on a model with a hung file, and still mounts its directory', needs.fuse, async () => {
    hang(at('data/nfs'))
    const mount = { root: at('data'), path: at('data') }
    const model = { files: [{ path: 'nfs/weights', bytes: 1, mtime_us: 0 }] }
    const results = await new PathResolver(undefined, 1500).resolve([{ ...mount, model }, mount], never)
    expect(results.map(({ status }) => status)).toEqual(['unresponsive', 'found'])
  })

  test('fails the requests to a hung NFS storage without blocking I/O threads', needs.fuse, async () => {
    hang(at('data/nfs'))
    const share = new Share({ id: 'lab', type: 'nfs', url: at('data/nfs'), credentials: {} }, 1500)
    const reads = Array.from({ length: 16 }, () =>
      expect(share.read('file')).rejects.toThrow('is not responding'),
    )
    await Promise.all(reads)
    expect(await readdir(at('agent'))).toEqual([])
  })

  test("refuses a volume's directory that another user has created or linked", async () => {
    execFileSync('install', ['-d', '-m', '1777', at('volumes')])
    execFileSync('install', ['-d', '-m', '777', '-o', '1666', at('volumes/taken')])
    execFileSync('install', ['-d', '-o', '1500', at('thesis')])
    await symlink(at('thesis'), at('volumes/linked'))
    const open = (name: string) =>
      new SharedVolume(at(`volumes/${name}`), 1500, new PathResolver()).open(
        { uid: 1500, isNew: true },
        never,
      )
    expect((await open('taken')).refusal).toEqual({ why: 'owner', owner: 1666 })
    expect((await open('linked')).refusal).toBeDefined()
    expect((await open('new')).refusal).toBeUndefined()
  })
})
