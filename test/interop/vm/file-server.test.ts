// The kernel's NFS server and client, with the usual options: root_squash, and a hard mount.
import { writeFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Experiment, User } from '../../../contract/index.ts'
import { eventually } from '../../cluster/lab.ts'
import { User as Member } from '../storage/users.ts'
import { image, type Site, startCluster } from './site.ts'
import { needsVm } from './vm.ts'

/** Squashed root cannot enter /nfs/lab/group, which is above the volumes. */
const prepare = `cd "$ROOT"
  chroot . sh -ec 'groupadd -g 2001 vision; useradd -u 1500 -G vision,sudo ana; systemctl enable nfs-server'
  chroot . sh -ec 'groupadd -g 3000 speech; useradd -u 1601 -G speech bo; useradd -u 1602 -G speech cy'
  mkdir -p nfs/lab nfs/trusted nfs/guest srv/lab/closed srv/lab/home
  install -d -m 750 -g 2001 srv/lab/group
  install -d -m 1777 srv/lab/group/volumes srv/lab/teams srv/guest
  install -d -m 700 srv/trusted
  install -d -m 700 -o 1500 -g 1500 srv/lab/home/ana
  echo thesis >srv/lab/home/ana/notes
  printf '/srv/%s 127.0.0.1(rw,async,no_subtree_check,%s)\\n' lab root_squash trusted no_root_squash guest all_squash >etc/exports
  printf '[nfsd]\\ngrace-time=10\\nlease-time=10\\n' >etc/nfs.conf.d/short.conf`
const volumes = '/nfs/lab/group/volumes'

describe("a lab's file server", needsVm, () => {
  let site: Site

  beforeAll(async () => {
    site = await startCluster(prepare)
    await site.vm.run(
      'for name in lab trusted guest; do mount -t nfs -o hard 127.0.0.1:/srv/$name /nfs/$name; done',
    )
    const policy = `${site.cli.cwd}/policy.json`
    await writeFile(
      policy,
      JSON.stringify({ mounts: [{ path: '/nfs/lab/home', read_only: true, for: ['*'] }], root: ['*'] }),
    )
    await site.succeed('admin', 'policy', 'set', '-f', policy)
  }, 900_000)
  afterAll(() => site?.stop())

  const line = (script: string, options: string[]) => [
    'run',
    '--image',
    image,
    '--cpu',
    '0.1',
    '--memory',
    '32Mi',
    '--no-upload',
    ...options,
    '--',
    'sh',
    '-ec',
    script,
  ]
  const run = (script: string, ...options: string[]) => site.succeed(...line(script, options))
  const submit = (name: string, script: string, ...options: string[]) =>
    run(script, '--detach', '--name', name, ...options)
  const failure = async (...args: string[]) => {
    const { code, stdout, stderr } = await site.submarine(...args)
    expect(code, stdout + stderr).not.toBe(0)
    return stdout + stderr
  }
  const get = async (name: string) => {
    // Frequent requests would slow the VM down.
    await delay(1000)
    return JSON.parse(await site.succeed('experiment', 'get', name, '-o', 'json')) as Experiment
  }
  const reaches = (name: string, state: string) =>
    eventually(`${name} is ${state}`, async () => (await get(name)).state === state, 180)
  const waitsFor = (name: string, text: string) =>
    eventually(
      `${name} waits: ${text}`,
      async () => {
        const { tasks, reason } = await get(name)
        return reason?.message.includes(text) && !tasks.some(({ state }) => state === 'Starting')
      },
      120,
    )

  it('says how to fix a directory that cannot hold volumes', async () => {
    expect(await failure('cluster', 'config', 'set', 'volume-storage', '/nfs/lab/typo')).toContain(
      'mkdir -m 1777 /nfs/lab/typo',
    )
    expect(await failure('cluster', 'config', 'set', 'volume-storage', '/nfs/lab/closed')).toContain(
      'chmod 1777 /nfs/lab/closed',
    )
    expect(await failure('cluster', 'config', 'set', 'volume-storage', '/nfs/guest')).toContain(
      'without all_squash',
    )
    expect(await site.vm.run('ls -A /srv/guest')).toBe('')
  })

  it("lets root use volumes in root's own directory on an export with no_root_squash", async () => {
    await site.succeed('cluster', 'config', 'set', 'volume-storage', '/nfs/trusted')
    await site.succeed('volume', 'set', 'old')
    await run('touch /old/by-root', '--volume', 'old:/old', '--user', 'root')
    expect(await site.vm.run('stat -c %u /srv/trusted/* /srv/trusted/*/by-root')).toBe('20000\n0')
  })

  it("offers a host account's UID, and names the UID that a mount needs", async () => {
    const { stderr } = await site.submarine('user', 'create', 'ana')
    expect(stderr).toContain('`submarine user edit ana --uid 1500 --groups 2001`')
    expect(stderr).toMatch(/left out.*sudo/)
    expect(await site.succeed('user', 'get', 'ana')).not.toContain('1500')
    await submit('notes', 'cat /ana/notes', '--mount', '/nfs/lab/home/ana:/ana:ro')
    await waitsFor('notes', 'it needs UID 1500; an admin can run `submarine user edit admin --uid 1500`')
    await site.succeed('user', 'edit', 'admin', '--uid', '1500')
    await reaches('notes', 'Succeeded')
    expect(await site.succeed('logs', 'notes')).toContain('thesis')
  })

  it('creates, limits and deletes private volumes with root_squash', async () => {
    await site.succeed('cluster', 'config', 'set', 'volume-storage', volumes)
    await site.succeed('volume', 'set', 'small', '--size', '1Mi')
    const script =
      'touch ~/.cache/x; mkdir -p go/mod; chmod 555 go; head -c 3000000 /dev/urandom >big; sleep 600'
    const options = ['--home', '--volume', 'small:/small', '--workdir', '/small/project']
    expect(await failure(...line(script, options))).toContain('Volume small is full')
    expect(await site.vm.run('stat -c "%u %a" /srv/lab/group/volumes/*')).toBe('1500 700\n1500 700')
    expect(await failure(...line('true', ['--home', '--user', 'root']))).toContain('Root has no access')
    await site.succeed('volume', 'delete', 'small', 'old', '--permanent', '--yes')
    const left = () => site.vm.run('find /srv/lab/group/volumes /srv/trusted -mindepth 1 -maxdepth 1')
    await eventually(
      'only the home volume is left',
      async () => /^\S+admin\.home\.\w+$/.test(await left()),
      60,
    )
  })

  /** Creates a member of team speech, who is logged in. */
  async function createMember(name: string, uid: string): Promise<Member> {
    const created = await site.succeed('user', 'create', name, '--uid', uid, '-o', 'json')
    const first = (JSON.parse(created) as { one_time_password: string }).one_time_password
    await site.succeed('team', 'add', 'speech', name)
    const ca = `${site.cli.cwd}/ca.pem`
    await writeFile(ca, await site.vm.run('cat /var/lib/submarine/tls/ca.pem'))
    const member = new Member({ ...site.cli.env, SUBMARINE_CONFIG: `${site.cli.cwd}/${name}.json` })
    await member.ok(
      ['login', `${site.vm.address}:7460`, '--ca', ca, '--user', name, '--password-stdin'],
      first,
    )
    await member.ok(['account', 'passwd', '--password-stdin'], `${first}\na long enough password\n`)
    return member
  }

  it("lets members change each other's files in a team volume, if the server knows their group", async () => {
    await site.succeed('cluster', 'config', 'set', 'volume-storage', '/nfs/lab/teams')
    await site.succeed('team', 'set', 'speech', '--gid', '3001')
    await site.succeed('cluster', 'quota', 'set', 'team:speech', '--storage', '1Gi')
    const bo = await createMember('bo', '1601')
    const cy = await createMember('cy', '1602')
    const create = ['volume', 'set', 'lab', '--team', 'speech', '--team-writable']
    // Debian's server runs with --manage-gids, so it ignores the groups that a client claims.
    expect(await bo.fails(create)).toMatch(/test write.*3001/s)
    await site.succeed('team', 'set', 'speech', '--gid', '3000')
    await bo.ok(create)

    const inVolume = (script: string) => line(`cd /lab; umask 077; ${script}`, ['--volume', 'bo/lab:/lab'])
    await bo.ok(inVolume('mkdir cache; echo one >cache/model'))
    await cy.ok(inVolume('echo two >>cache/model; mkdir new; mv cache new/; echo three >new/notes'))
    expect(await bo.ok(inVolume('cat new/cache/model new/notes; rm new/notes'))).toContain('one\ntwo\nthree')
    await site.succeed('team', 'remove', 'speech', 'cy')
    await cy.fails(inVolume('true'))
    await bo.ok(['volume', 'delete', 'lab', '--permanent', '--yes'])
    await eventually(
      'the files of both are deleted',
      async () => !(await site.vm.run('ls -A /srv/lab/teams')),
      120,
    )
  })

  it('delays only the tasks that need a stopped server, also after a restart of the agent', async () => {
    await site.succeed('cluster', 'config', 'set', 'volume-storage', volumes)
    await submit('survivor', 'until [ -e ~/done ]; do ls ~ >/dev/null; sleep 1; done', '--home')
    await submit('blocked', 'while ls ~ >/dev/null; do sleep 1; done', '--home', '--grace', '1s')
    await submit('unrelated', 'echo alive; sleep 3000')
    for (const name of ['survivor', 'blocked', 'unrelated']) await reaches(name, 'Running')
    await site.vm.run('systemctl stop nfs-server')

    await submit('array', 'touch ~/done', '--home', '--array', '1-4')
    await submit('unwanted', 'true', '--home')
    expect(await run('echo first')).toContain('first')
    await waitsFor('array', `the file system of ${volumes} is not responding`)
    expect(await site.succeed('node', 'get', 'vm')).toContain(`${volumes} is not responding`)
    await site.succeed('stop', 'unwanted', 'blocked')
    await reaches('unwanted', 'Stopped')
    await reaches('blocked', 'Stopped')

    const { uid } = JSON.parse(await site.succeed('user', 'get', 'admin', '-o', 'json')) as User
    // Docker locks a container while it waits for the server, here for a copy, and then cannot even inspect it.
    const container = await site.vm.run(
      `docker ps -q --filter label=submarine.task=${(await get('survivor')).tasks[0]?.id}`,
    )
    await site.vm.run(`systemd-run docker cp ${container}:/home/u${uid}/none /tmp/
      while timeout 10 docker inspect ${container} >/dev/null; do sleep 1; done
      systemctl restart submarine`)
    expect(await run('echo second')).toContain('second')
    expect(await site.succeed('logs', 'unrelated')).toContain('alive')
    await site.succeed('stop', 'unrelated')
    await reaches('unrelated', 'Stopped')
    const threads = 'cat /proc/$(systemctl show -P MainPID submarine)/task/*/stack'
    expect(await site.vm.run(threads)).not.toMatch(/nfs|rpc_/)

    await site.vm.run('systemctl start nfs-server')
    await reaches('array', 'Succeeded')
    await reaches('survivor', 'Succeeded')
    expect((await site.submarine('logs', 'survivor')).stderr).toContain(`${volumes} is not responding`)
    expect(await site.succeed('node', 'get', 'vm')).not.toContain('not responding')
  })
})
