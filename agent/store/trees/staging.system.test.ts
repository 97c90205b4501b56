import { spawn } from 'node:child_process'
import { hash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { needs } from '../../../test/setup/needs.ts'
import { gather, Rig } from '../testing/rig.ts'
import { readManifest } from './manifest.ts'
import { saveTree } from './save.ts'
import { adoptStaged, resetStaging } from './staging.ts'

const signal = new AbortController().signal
const owner = 20001
const other = 20002
const reopen = `p = f"/proc/self/fd/{fd}"; attempt(lambda: os.chmod(p, 0o666)); os.write(os.open(p, os.O_RDWR), b"evil")`
/** How a process holds the file, how it writes later, and whether the file can be linked all the same. */
const attacks = {
  'a writable descriptor': ['fd = os.open("model", os.O_RDWR)', 'os.write(fd, b"evil")', false],
  'a descriptor in a socket': [
    'a, b = socket.socketpair(); fd = os.open("model", os.O_RDWR); socket.send_fds(a, [b"x"], [fd]); os.close(fd)',
    'os.write(socket.recv_fds(b, 1, 1)[1][0], b"evil")',
    false,
  ],
  'a shared mapping': [
    'm = mmap.mmap(os.open("model", os.O_RDWR), 0); os.closerange(3, 99)',
    'm[:4] = b"evil"',
    false,
  ],
  'a read-only descriptor': ['fd = os.open("model", os.O_RDONLY)', reopen, true],
  'an O_PATH descriptor': ['fd = os.open("model", os.O_PATH)', reopen, true],
  'a directory descriptor': [
    'd = os.open(".", os.O_RDONLY)',
    `fd = os.open("model", os.O_PATH, dir_fd=d); ${reopen}`,
    true,
  ],
  'an extended attribute': ['os.setxattr("model", "user.a", b"1")', 'open("model", "w")', false],
} as const

describe('linking the outputs of an ended task', needs.root, () => {
  let rig: Rig
  beforeAll(async () => void (rig = await Rig.start('a')))
  afterAll(() => rig.stop())

  function output() {
    const { data, blobs, space } = rig.agent('a')
    const cwd = fs.mkdtempSync(`${data}/output`)
    const content = randomBytes(1_500_000)
    const linkInto = `${cwd}.staging`
    fs.writeFileSync(`${cwd}/model`, content)
    fs.chownSync(`${cwd}/model`, owner, owner)
    for (const file of [cwd, `${cwd}/model`]) fs.chmodSync(file, 0o777)
    const stage = async () => {
      await resetStaging(linkInto)
      return saveTree(cwd, {
        blobs: blobs.lease(),
        space,
        linkInto,
        scratch: data,
        budget: Infinity,
        stableMs: 0,
        signal,
      })
    }
    return { cwd, blobs, linkInto, stage, sha256: hash('sha256', content) }
  }

  const cases = Object.entries(attacks).flatMap(([name, attack]) =>
    [owner, other].map((uid) => [name, uid, attack] as const),
  )
  test.for(cases)('protects a stored file from %s of UID %i', async ([, uid, [hold, write, isLinked]]) => {
    const { cwd, blobs, linkInto, stage, sha256 } = output()
    const script = `import mmap, os, socket, sys
def attempt(work):
    try: work(); return "written"
    except PermissionError: return "denied"
def write(): ${write}
${hold}; print(file=sys.stderr); sys.stdin.read(); print(attempt(write))`
    const attacker = spawn('/usr/bin/python3', ['-c', script], { cwd, uid, gid: uid })
    await once(attacker.stderr, 'data')
    await stage()
    await adoptStaged(linkInto, blobs.lease(), signal)
    attacker.stdin.end()
    expect(await text(attacker.stdout)).toBe(isLinked ? 'denied\n' : 'written\n')
    const blob = blobs.local.pathOf(sha256)
    expect([hash('sha256', fs.readFileSync(blob)), fs.statSync(blob).nlink]).toEqual([
      sha256,
      isLinked ? 2 : 1,
    ])
  })

  test('saves the mode that the task gave a file when an interrupted save is repeated', async () => {
    const { blobs, stage } = output()
    await stage()
    expect(await gather(readManifest(blobs, (await stage()).tree))).toMatchObject([{ mode: 0o777 }])
  })
})
