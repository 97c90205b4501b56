import { execFileSync } from 'node:child_process'
import { chmod, mkdir, mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { needs } from '../../../../test/setup/needs.ts'
import { unpin } from './pins.ts'
import { giveTo } from '../ownership.ts'
import { canMapIds, mountAs, teamFilesId } from './mapped-mount.ts'

const commit = 'git -c user.name=a -c user.email=a@example.org commit -q --allow-empty -m change'

test("lets members change each other's files from mktemp, cp -p, tar and git", needs.root, async () => {
  const root = await mkdtemp(path.join(os.tmpdir(), 'team-'))
  onTestFinished(() => unpin(`${root}/pins`).then(() => rm(root, { recursive: true })))
  await chmod(root, 0o755)
  for (const name of ['data', 'pins']) await mkdir(`${root}/${name}`)
  await giveTo(`${root}/data`, teamFilesId)
  async function run(uid: number, script: string): Promise<string> {
    const cwd = `${root}/pins/${uid}`
    await mountAs(uid, `${root}/data`, cwd)
    return execFileSync('sh', ['-ec', script], {
      cwd,
      uid,
      gid: uid,
      env: { PATH: '/usr/bin:/bin' },
      encoding: 'utf8',
    })
  }
  expect([await canMapIds(root), await canMapIds('/proc')]).toEqual([true, false])
  await run(0, 'touch by-root')
  await run(
    1500,
    `umask 022; mv $(mktemp -d -p .) cache; mv $(mktemp -p .) cache/model; touch lock
    cp -p /etc/passwd .; tar -cC /etc group | tar -xp; git init -q; ${commit}
    cp /usr/bin/id .; chmod 4755 id`,
  )
  const changes = `for file in by-root cache/model lock passwd group; do echo more >> $file; chmod 644 $file; done
    ${commit}; mv cache old; rm -r old; ./id -u`
  expect(await run(1600, changes)).toBe('1600\n')
})
