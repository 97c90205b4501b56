import { execFileSync } from 'node:child_process'
import { mkdtempDisposable } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, test } from 'vitest'
import { render } from '../../contract/messages/hosts.ts'
import { needs } from '../../test/setup/needs.ts'
import { storage } from './storage.ts'

/** A host with a tiny system disk and two data disks, in a mount namespace. The machine's own disks are left out. */
const host = `set -e; mount -t tmpfs -o size=1M tmpfs /var/lib; mount -t tmpfs -o mode=755 tmpfs /srv
  for disk in small:16M large:64M; do
    name=\${disk%:*}; mkfs.ext4 -q $name \${disk#*:} >/dev/null; mkdir /srv/$name; mount -o loop $name /srv/$name
    echo "/dev/$name /srv/$name ext4 defaults 0 2" >>fstab
  done
  export LIBMOUNT_FSTAB=$PWD/fstab; set +e`
const node = 'mkdir /var/lib/submarine; touch /var/lib/submarine/identity.json'
const layout = JSON.stringify({ store: { path: '/srv/gone', id: 'x' } }, null, 2)

test.for([
  ['proposes the largest disk', '', '', /^ok \/srv\/large\/submarine/],
  [
    "skips a cloud's temporary disk",
    'touch /srv/large/DATALOSS_WARNING_README.txt',
    '',
    /^warn \/srv\/small.*temporary disk/,
  ],
  [
    'skips a disk that is not in fstab',
    'sed -i /large/d fstab',
    '',
    /^warn \/srv\/small.*not mounted at boot/,
  ],
  [
    'skips a disk without the sticky bit',
    'chmod 777 /srv/large',
    '',
    /^warn \/srv\/small.*chmod \+t \/srv\/large/,
  ],
  ["accepts the admin's choice", '', '/srv/small/x', /^ok \/srv\/small\/x/],
  ['accepts the system disk', '', '/var/lib/submarine', /^ok none/],
  ['refuses an unmounted disk', 'umount /srv/large', '/srv/large/x', /^failed .* mount \/srv\/large/],
  ['refuses a directory with files', 'touch /srv/large/set', '/srv/large', /^failed .*not empty/],
  ['suggests a move for a node', node, '', /^warn none.*move-store \/srv\/large/],
  [
    "reports a node's missing disk",
    `${node}; echo '${layout}' >/var/lib/submarine/store.json`,
    '',
    /^failed none .*offline/,
  ],
] as const)('the check of the store directory %s', needs.loopDisks, async ([, change, wanted, expected]) => {
  await using directory = await mkdtempDisposable(path.join(os.tmpdir(), 'disks-'))
  const script = [host, change, `store_dir=${wanted}`, storage.script].join('\n')
  const output = execFileSync('unshare', ['--mount', 'sh', '-c', script], {
    cwd: directory.path,
    encoding: 'utf8',
  })
  const own = output.replaceAll(/^disk=(?!\/srv\/).*/gm, '')
  const {
    state,
    storeDir = 'none',
    why,
    command,
  } = storage.evaluate(own, { storeDir: wanted }, { asked: 0, answered: 0 })
  expect([state, storeDir, why && render(why), command].join(' ')).toMatch(expected)
})
