// Code from real git servers and from archives, through the real CLI.
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Experiment } from '../../../contract/index.ts'
import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { Hosts } from '../training/hosts.ts'
import { GitServer, gitToken } from './git-server.ts'
import { sh, User } from './users.ts'

describe('code sources', allOf(needs.engine, commands('git', 'sshd', 'ssh')), () => {
  let hosts: Hosts
  let server: GitServer
  let ana: User
  let first = ''
  let second = ''
  let vision = ''
  const root = mkdtempSync('/tmp/git-')

  /** Writes an archive for the web server with Python, and returns its URL. `at` is its path in the script. */
  function archive(name: string, script: string): string {
    const at = path.join(root, 'files', name)
    execFileSync('python3', ['-c', `import io, sys, tarfile, zipfile\nat = sys.argv[1]\n${script}`, at])
    return `${server.https}/files/${name}`
  }

  beforeAll(async () => {
    const agentEnv = async (address: string) => ({
      NODE_EXTRA_CA_CERTS: (server = await GitServer.start(root, address)).ca,
    })
    hosts = await Hosts.start(1, { agentEnv })
    ana = await User.member(hosts, 'ana')
    server.commit('layers.git', { 'layer.py': 'from the submodule\n' })
    first = server.commit('vision.git', { 'version.txt': 'one\n' })
    server.git('vision.git', 'tag', '--annotate', '--message', 'v1', 'v1')
    server.git('vision.git', 'submodule', 'add', '../layers.git', 'layers')
    second = server.commit('vision.git', { 'version.txt': 'two\n', 'setup.cfg': '[versioneer]\n' })
    server.git('vision.git', 'branch', 'feature/v2')
    vision = `${server.https}/vision.git`
  }, 300_000)
  afterAll(async () => {
    server?.stop()
    await hosts?.stop()
    rmSync(root, { recursive: true, force: true })
  })

  it('suggests a token when git denies access, and never prints a rejected token', async () => {
    expect(await ana.fails(sh('true', '--git', vision))).toMatch(
      /access was denied[^]*submarine secret set NAME --url https:/,
    )
    await ana.ok(['secret', 'set', 'gitlab', '--url', server.https, '--value-stdin'], 'wrong-token')
    const output = await ana.fails(sh('true', '--git', vision))
    expect(output).toContain('Check that the secret ana/gitlab can read the repository')
    expect(output).not.toContain('wrong-token')
    await ana.ok(['secret', 'set', 'gitlab', '--value-stdin'], gitToken)
  })

  it('checks out a branch with its submodule over HTTPS, and records the commit', async () => {
    const output = await ana.ok(
      sh(
        'pwd; cat version.txt layers/layer.py; ls -A layers; cat .git/config ../.submarine/git.json; env',
        '--git',
        `${vision}#feature/v2`,
        '--name',
        'branch',
      ),
    )
    expect(output).toContain('/code/vision\ntwo\nfrom the submodule\n')
    expect(output).not.toMatch(new RegExp(`^\\.git$|${gitToken}`, 'm'))
    expect(output).toContain(`"v1-1-g${second.slice(0, 7)}"`)
    const { spec } = await ana.json<Experiment>('experiment', 'get', 'branch')
    expect(spec.code).toMatchObject({ url: vision, git: { commit: second, branch: 'feature/v2' } })
  })

  it("checks out a job's code from git by tag, full commit hash or short commit hash", async () => {
    for (const ref of ['v1', first, first.slice(0, 8)])
      expect(await ana.ok(sh('cat version.txt .git/packed-refs', '--git', `${vision}#${ref}`))).toMatch(
        /one\n[^]*refs\/tags\/v1\n/,
      )
  })

  it("checks out a repository's default branch by name, and a tag without a branch", async () => {
    expect(await ana.ok(sh('cat .git/HEAD', '--git', vision))).toContain('ref: refs/heads/main\n')
    expect(await ana.ok(sh('cat .git/HEAD', '--git', `${vision}#v1`))).toContain(`${first}\n`)
  })

  it('reruns a job at its original commit after the branch has moved, without contacting git', async () => {
    server.git('vision.git', 'branch', '--force', 'feature/v2', first)
    server.requests.length = 0
    const { id } = await ana.json<Experiment>('experiment', 'rerun', 'branch', '--wait')
    expect(await ana.ok(['logs', id])).toContain('two\n')
    expect(server.requests).toEqual([])
  })

  it('fetches a git repository over SSH only from a server with a known host key', async () => {
    const ssh = await server.startSsh()
    const setKey = (...more: string[]) =>
      ana.ok([
        'secret',
        'set',
        'key',
        '--url',
        new URL(ssh.url).href.replace(root, ''),
        '--from-file',
        ssh.key,
        ...more,
      ])
    const run = sh('cat version.txt layers/layer.py', '--git', `${ssh.url}/vision.git`)
    await setKey()
    expect(await ana.fails(run)).toMatch(/SSH host key of .* is unknown[^]*--known-hosts/)
    await setKey('--known-hosts', ssh.knownHosts)
    expect(await ana.ok(run)).toContain('two\nfrom the submodule\n')
  })

  it('reports a wrong git ref, repository or host before submitting the job', async () => {
    const count = async () => (await ana.json<{ items: [] }>('experiment', 'list')).items.length
    const before = await count()
    expect(await ana.fails(sh('true', '--git', `${vision}#v9`))).toContain(
      'it has no branch, tag or commit v9',
    )
    expect(await ana.fails(sh('true', '--git', `${vision}#abcdef12`))).toContain(
      'it has no branch, tag or commit abcdef12',
    )
    expect(await ana.fails(sh('true', '--git', `${server.https}/vison.git`))).toContain(
      'the repository was not found',
    )
    expect(await ana.fails(sh('true', '--git', `${server.https.replace(/\d+$/, '1')}/a.git`))).toMatch(
      /Failed to fetch .*connect/,
    )
    expect(await count()).toBe(before)
  })

  it("a job's code URL cannot be used to reach the agent's files or localhost services", async () => {
    const agentData = path.join(hosts.directory, 'gpu-1/agent')
    server.commit('public/hostile.git', {
      '.gitmodules': `[submodule "a"]\npath = a\nurl = file://${agentData}\n`,
    })
    server.git('public/hostile.git', 'update-index', '--add', '--cacheinfo', `160000,${first},a`)
    server.git('public/hostile.git', 'commit', '--message', 'Link')
    expect(await ana.fails(sh('true', '--git', `${server.https}/public/hostile.git`))).toContain(
      'only HTTPS, HTTP and SSH URLs are allowed',
    )
    expect(await ana.fails(sh('true', '--archive', `${agentData}/identity.json`))).toContain(
      'does not allow ana to read the host path',
    )
    const redirect = `${server.https}/redirect?to=https://127.0.0.1:7460/api/v2/version`
    expect(await ana.fails(sh('true', '--localize', redirect))).toContain('loopback')
  })

  it("extracts a job's code from tar and zip archives, and verifies the archive's checksum", async () => {
    const tar = archive(
      'job.tar.gz',
      `t = tarfile.open(at, 'w:gz'); t.add('${root}/layers.git/layer.py', 'job-1.0/a.txt'); t.close()`,
    )
    expect(await ana.ok(sh('pwd; cat a.txt', '--archive', tar, '--name', 'tar'))).toContain(
      '/code/job-1.0\nfrom the submodule\n',
    )
    const sha256 = hash('sha256', readFileSync(path.join(root, 'files/job.tar.gz')))
    expect((await ana.json<Experiment>('experiment', 'get', 'tar')).spec.code?.sha256).toBe(sha256)
    const zip = archive(
      'job.zip',
      `z = zipfile.ZipFile(at, 'w'); z.writestr('a.txt', 'zipped'); z.writestr('b/c', ''); z.close()`,
    )
    expect(
      await ana.ok(
        sh(
          'cat a.txt; echo; wc -c < job.tar.gz',
          '--archive',
          `${server.https}/redirect?to=${zip}`,
          '--localize',
          tar,
        ),
      ),
    ).toMatch(/zipped\n\d{3}\n/)
    const spec = JSON.stringify({ name: 'pinned', command: 'true', code: { url: zip, sha256 } })
    expect(await ana.fails(['experiment', 'submit', '-f', '-'], spec)).toContain(`not ${sha256}`)
  })

  it('rejects code archives that are invalid or would extract outside the target directory', async () => {
    const link = `t = tarfile.open(at, 'w'); i = tarfile.TarInfo('up'); i.type = tarfile.SYMTYPE; i.linkname = '/etc'; t.addfile(i); t.close()`
    expect(await ana.fails(sh('true', '--archive', archive('link.tar', link)))).toContain('points outside')
    expect(
      await ana.fails(
        sh(
          'true',
          '--archive',
          archive('up.zip', `z = zipfile.ZipFile(at, 'w'); z.writestr('../x', ''); z.close()`),
        ),
      ),
    ).toContain('Failed to extract')
    expect(
      await ana.fails(sh('true', '--archive', archive('page.tar', `open(at, 'w').write('<html>' * 500)`))),
    ).toContain('Failed to extract')
    expect(await ana.fails(sh('true', '--archive', `${server.https}/files/none.tar`))).toContain('not found')
    expect(readdirSync(path.join(hosts.directory, 'gpu-1/agent/sandbox'))).toEqual([])
  })

  it("reads a job's code from an allowed host path with the user's own file permissions", async () => {
    const shared = mkdtempSync('/tmp/shared-')
    chmodSync(shared, 0o755)
    await hosts.cli(
      ['admin', 'policy', 'set', '-'],
      JSON.stringify({ mounts: [{ path: shared, for: ['*'] }] }),
    )
    mkdirSync(path.join(shared, 'private'), { mode: 0o700 })
    for (const name of ['job.tar.gz', 'private/job.tar.gz'])
      writeFileSync(path.join(shared, name), readFileSync(path.join(root, 'files/job.tar.gz')))
    symlinkSync('/usr/bin/env', path.join(shared, 'link'))
    await expect.poll(() => ana.ok(['storage', 'mount', 'list'])).toContain('gpu-1')
    expect(await ana.ok(sh('cat a.txt', '--archive', `${shared}/job.tar.gz`))).toContain('from the submodule')
    expect(await ana.fails(sh('true', '--archive', `${shared}/private/job.tar.gz`))).toMatch(/denied/i)
    await ana.fails(sh('true', '--localize', `${shared}/link`))
    rmSync(shared, { recursive: true })
  })

  it('a serving endpoint that runs code from git is pinned to one commit', async () => {
    const command = ['--', 'python', '-m', 'http.server', '{port}']
    await ana.ok([
      'serve',
      '--name',
      'web',
      '--git',
      `${vision}#v1`,
      '--health-path',
      '/version.txt',
      '--memory',
      '200Mi',
      ...command,
    ])
    expect((await ana.json<Endpoint>('endpoint', 'get', 'web')).code?.git?.commit).toBe(first)
  })
})
