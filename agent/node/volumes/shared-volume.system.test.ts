import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync } from 'node:fs'
import { chmod, chown, mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { needs } from '../../../test/setup/needs.ts'
import { World } from '../../api/testing/world.ts'
import { cluster } from '../../cluster/testing/replica.ts'
import { StorageCheck } from '../../kinds/volume/storage-check.ts'
import { theCluster } from '../../state/state.ts'
import { PathResolver } from '../host/mounts/resolver.ts'
import { SharedVolume } from './shared-volume.ts'
import { VolumeTrash } from './trash.ts'

describe('volumes in a sticky directory', needs.root, () => {
  let root: string
  let over: AbortController
  const at = (name: string) => path.join(root, name)
  const sh = (uid: number, script: string) =>
    execFileSync('sh', ['-ec', script], { cwd: root, uid, gid: uid })
  const volume = (name: string, uid: number, paths = new PathResolver()) =>
    new SharedVolume(at(name), uid, paths)

  beforeEach(async () => {
    over = new AbortController()
    root = await mkdtemp(path.join(os.tmpdir(), 'volumes-'))
    await chmod(root, 0o1777)
  })
  afterEach(async () => {
    over.abort()
    await rm(root, { recursive: true })
  })

  /** The trash of a cluster in which ana has UID 1500, and the deleted user bo.li had UID 1600. */
  function trashOf(names: string[], paths: Pick<PathResolver, 'resolve'> = new PathResolver()) {
    const replica = cluster([0])
    for (const [name, uid] of Object.entries({ ana: 1500, 'bo.li': 1600 }))
      replica.do({ type: 'user.create', name, uid, role: 'member', password_hash: 'x' })
    replica.do({ type: 'user.delete', name: 'bo.li' })
    const rows = replica.state.cluster.set(theCluster, { volume_trash: names.map(at) } as never)
    const propose = vi.fn<() => Promise<never>>()
    const warn = vi.fn<() => void>()
    const state = () => ({ ...replica.state, cluster: rows })
    const trash = new VolumeTrash({ cluster: { state, propose }, node: 'node-1', paths, log: { warn } })
    return { trash, propose, warn }
  }

  test.for([0, 1666])("does not delete a directory of UID %i that has a volume's name", async (uid) => {
    sh(uid, 'mkdir -m 777 ana.moved.1; touch ana.moved.1/thesis')
    sh(1500, 'mkdir -p ana.own.2/go/mod; chmod 555 ana.own.2/go')
    sh(1600, 'mkdir bo.li.home.3')
    const { trash, propose, warn } = trashOf(['ana.moved.1', 'ana.own.2', 'bo.li.home.3'])
    await trash.empty(over.signal)
    expect(readdirSync(root, { recursive: true })).toEqual(['ana.moved.1', 'ana.moved.1/thesis'])
    expect(propose).toHaveBeenCalledTimes(2)
    const err = expect.objectContaining({ message: expect.stringContaining(`chown -R --from=${uid} 1500`) })
    expect(warn).toHaveBeenCalledExactlyOnceWith({ err }, expect.any(String))
  })

  test("opens members' files to the team's group, but no files that links lead to", async () => {
    const team = new SharedVolume(at('team'), 0, new PathResolver(), () => ({
      gid: 3000,
      uids: [1500, 1600],
    }))
    const asMember = (uid: number, script: string) =>
      execFileSync('setpriv', [`--reuid=${uid}`, `--regid=${uid}`, '--groups=3000', 'sh', '-ec', script], {
        cwd: at('team'),
        encoding: 'utf8',
      })
    expect((await team.open({ uid: 1600, isNew: true }, over.signal)).refusal).toBeUndefined()
    asMember(
      1600,
      'umask 077; mkdir -p a/b ../home; touch a/b/model ../home/key ../home/linked setuid; chmod 4755 setuid',
    )
    asMember(1600, 'cp -pr ../home copy; ln -s ../home ../home/key .; ln ../home/linked .')
    asMember(1700, 'umask 077; touch foreign')
    await team.measure(over.signal)
    asMember(1500, 'echo more >> a/b/model; echo more >> copy/key; mv a/b b; rm -r a b copy')
    expect(asMember(1600, 'stat -Lc %a home key linked foreign setuid')).toBe('700\n600\n600\n600\n775\n')
    asMember(1600, 'umask 077; mkdir -p late/private')
    expect(await team.remove(over.signal)).toBe(true)
    expect(readdirSync(root)).toEqual(['home'])
  })

  test("notices that supplementary groups are dropped, even for the owner of a team volume's directory", () => {
    sh(0, 'install -d -m 2770 -o 1500 -g 3000 team')
    // The stub has the effect of a server with --manage-gids that does not know the members.
    const program = `const { isInGroup } = await import(process.argv[1])
  const check = () => console.log([1500, 1600].map((uid) => isInGroup('team', uid, 3000)).join())
  check(); process.setgroups = () => {}; check()`
    const steps = path.join(import.meta.dirname, '../host/mounts/group-steps.ts')
    const output = execFileSync(process.execPath, ['-e', program, steps], { cwd: root, encoding: 'utf8' })
    expect([output, readdirSync(at('team'))]).toEqual(['true,true\nfalse,false\n', []])
  })

  test("a user's suspended deletion does not delay those of other users", async () => {
    sh(1600, 'mkdir bo.li.home.3')
    const paths = new PathResolver()
    const { trash } = trashOf(['ana.a.1', 'ana.b.1', 'ana.c.1', 'ana.d.1', 'bo.li.home.3'], {
      resolve: (requests, signal) =>
        requests[0]?.volume?.owner === 1500 ? new Promise(() => undefined) : paths.resolve(requests, signal),
    })
    void trash.empty(over.signal)
    await expect.poll(() => existsSync(at('bo.li.home.3')), { timeout: 20_000 }).toBe(false)
  })

  test("a user's suspended commands do not take all slots", async () => {
    sh(1500, 'mkdir ana')
    sh(1600, 'mkdir bo')
    const paths = new PathResolver()
    const command = ['sh', '-c', 'kill -STOP $$']
    for (let n = 0; n < 8; n++)
      volume('ana', 1500, paths)
        .open({ command }, over.signal)
        .catch(() => undefined)
    expect(await volume('bo', 1600, paths).measure(over.signal)).toMatchObject({ opaque: false })
  })

  test('counts the files in directories that their owner has made unreadable', async () => {
    sh(1500, 'mkdir -p v/a/b; head -c 3000000 /dev/urandom >v/a/b/big; chmod 400 v/a/b; chmod 0 v/a v')
    const { files, opaque } = await volume('v', 1500).measure(over.signal)
    expect(files).toBeGreaterThanOrEqual(3_000_000)
    expect(opaque).toBe(false)
  })

  test('reports a directory that stays unreadable, but not files that vanish', async () => {
    sh(1500, 'mkdir v')
    const paths = new PathResolver()
    const churn = 'cd "$0"; while :; do seq 300 | xargs mkdir; rmdir *; done'
    const writer = volume('v', 1500, paths)
    const stop = new AbortController()
    const writing = writer
      .open({ command: ['sh', '-c', churn, writer.operand] }, stop.signal)
      .catch(() => undefined)
    try {
      for (let n = 0; n < 3; n++) expect((await writer.measure(over.signal)).opaque).toBe(false)
    } finally {
      stop.abort()
      await writing
    }
    sh(0, 'mkdir -m 700 v/closed')
    expect((await writer.measure(over.signal)).opaque).toBe(true)
  })

  test('refuses a storage that an ordinary account owns', async () => {
    const check = new StorageCheck((await World.create(1)).deps().cluster)
    await chown(root, 1666, 1666)
    await expect(check.run(root, 1500)).rejects.toThrow('belongs to UID 1666')
    await chown(root, 65_534, 65_534)
    await check.run(root, 1500)
    expect(readdirSync(root)).toEqual([])
  })
})
