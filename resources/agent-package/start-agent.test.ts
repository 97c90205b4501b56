import { execFile } from 'node:child_process'
import { chmod, copyFile, mkdir, mkdtemp, readFile, readlink, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'

let dir: string
let data: string
let program: string

/** Installs a fake agent version that runs `script`, which can use `$data` and `$versions`. */
async function putVersion(at: string, version: string, script: string): Promise<void> {
  await mkdir(path.join(at, 'bin'), { recursive: true })
  await mkdir(path.join(at, 'lib'), { recursive: true })
  await writeFile(path.join(at, 'lib/package.json'), `${JSON.stringify({ type: 'module', version })}\n`)
  const head = `#!/bin/sh\necho "${version} $*"\ndata=${data}\nversions=$data/versions\n`
  await writeFile(path.join(at, 'bin/submarine'), `${head}${script}\n`, { mode: 0o755 })
}
const inVersions = (name: string) => path.join(data, 'versions', name)
const textOf = (name: string) => readFile(inVersions(name), 'utf8').catch(() => undefined)

function start(env: NodeJS.ProcessEnv = {}): Promise<{ code: number | null; out: string }> {
  return new Promise((resolve) => {
    const child = execFile(
      program,
      { env: { PATH: '/usr/bin:/bin', SUBMARINE_DATA: data, ...env } },
      (_, out) => resolve({ code: child.exitCode, out: out.trim() }),
    )
  })
}

async function onTrial(version: string, before = ''): Promise<void> {
  await rm(inVersions('current'), { force: true })
  await symlink(version, inVersions('current'))
  await writeFile(inVersions('trial'), `${version}\n${before}\n`)
}

beforeEach(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'submarine-start-'))
  data = path.join(dir, 'data')
  const installed = path.join(dir, 'lib/submarine')
  await mkdir(path.join(data, 'versions'), { recursive: true })
  await writeFile(path.join(data, 'identity.json'), '{}')
  await putVersion(installed, '1.9.0', 'exit 0')
  program = path.join(installed, 'bin/start-agent')
  await copyFile(path.join(import.meta.dirname, 'files/start-agent'), program)
  await chmod(program, 0o755)
})
afterEach(() => rm(dir, { recursive: true, force: true }))

describe('start-agent', () => {
  it('the start-agent script tells the agent which directory holds upgraded versions', async () => {
    await putVersion(
      path.join(dir, 'lib/submarine'),
      '1.9.0',
      'echo "$SUBMARINE_VERSIONS $SUBMARINE_INSTALLED"',
    )
    const { out } = await start({ SUBMARINE_OPTIONS: '--name a --no-docker' })
    expect(out).toBe(`1.9.0 agent start --data ${data} --name a --no-docker\n${data}/versions 1.9.0`)
  })

  it('the start-agent script runs the newer of the upgraded agent and the originally installed one', async () => {
    await putVersion(inVersions('1.10.0'), '1.10.0', 'exit 0')
    await symlink('1.10.0', inVersions('current'))
    expect((await start()).out).toMatch(/^1\.10\.0 /)
    await putVersion(path.join(dir, 'lib/submarine'), '1.11.0', 'exit 0')
    expect((await start()).out).toMatch(/^1\.11\.0 /)
  })

  it('runs the package that root installed, with its release key, if an upgrade has the same version', async () => {
    await putVersion(inVersions('1.9.0'), '1.9.0', 'echo from the upgrade')
    await symlink('1.9.0', inVersions('current'))
    expect((await start()).out).toBe(`1.9.0 agent start --data ${data}`)
  })

  it("gives the agent the host's proxy, unless its own settings have one", async () => {
    await putVersion(
      path.join(dir, 'lib/submarine'),
      '1.9.0',
      'env | grep -i -e _proxy -e other | LC_ALL=C sort',
    )
    const file = path.join(dir, 'environment')
    const lines = [
      'OTHER=1',
      '#all_proxy=http://old:1',
      'http_proxy=http://old:1',
      'http_proxy=http://proxy:3128 # since May',
      'export HTTPS_PROXY="http://proxy:3128/"',
      "no_proxy='localhost, .lab'",
    ]
    await writeFile(file, lines.join('\n'))
    const proxies = async (env = {}) =>
      (await start({ SUBMARINE_HOST_ENVIRONMENT: file, ...env })).out.split('\n').slice(1)
    expect(await proxies()).toEqual([
      'HTTPS_PROXY=http://proxy:3128/',
      'http_proxy=http://proxy:3128',
      'no_proxy=localhost, .lab',
    ])
    expect(await proxies({ HTTPS_PROXY: '' })).toEqual(['HTTPS_PROXY='])
  })

  it('rolls back an upgrade when the new agent exits three times during startup', async () => {
    await putVersion(inVersions('1.10.0'), '1.10.0', 'exit 0')
    await putVersion(inVersions('2.0.0'), '2.0.0', 'exit 1')
    await onTrial('2.0.0', '1.10.0')
    const outs: string[] = []
    for (let times = 0; times < 4; times++) outs.push((await start()).out.split(' ')[0] ?? '')
    expect(outs).toEqual(['2.0.0', '2.0.0', '2.0.0', '1.10.0'])
    expect(await readlink(inVersions('current'))).toBe('1.10.0')
    expect(await textOf('failed')).toBe(
      '2.0.0\nthe agent exited 3 times before catching up with the cluster\n',
    )
    expect([await textOf('trial'), await textOf('starts')]).toEqual([undefined, undefined])
  })

  it('the start-agent script forwards SIGTERM to an upgraded agent, and exits with 1 if it fails', async () => {
    await putVersion(inVersions('2.0.0'), '2.0.0', 'exit 2')
    await onTrial('2.0.0')
    expect((await start()).code).toBe(1)
    await putVersion(
      inVersions('2.0.0'),
      '2.0.0',
      'trap "rm $versions/trial; exit 5" TERM; kill $PPID; while :; do sleep 0.1; done',
    )
    expect((await start()).code).toBe(5)
  })

  it('kills a newly upgraded agent when the start-agent script is killed', async () => {
    await putVersion(inVersions('2.0.0'), '2.0.0', 'echo $$ >$data/pid; kill -9 $PPID; exec sleep 600')
    await onTrial('2.0.0')
    await start()
    const pid = Number(await readFile(path.join(data, 'pid'), 'utf8'))
    // The orphan stays a zombie until the machine's init process reaps it.
    const status = () => readFile(`/proc/${pid}/status`, 'utf8').catch(() => 'State: Z')
    await expect.poll(status).toMatch(/State:\s+Z/)
  })

  it('rolls back an upgrade when the new agent does not sync with the cluster in time', async () => {
    await putVersion(inVersions('2.0.0'), '2.0.0', 'exec sleep 600')
    await onTrial('2.0.0')
    await start({ SUBMARINE_TRIAL_SECONDS: '1' })
    expect(await textOf('failed')).toBe('2.0.0\nthe agent did not catch up with the cluster within 1 s\n')
    expect((await start()).out).toMatch(/^1\.9\.0 /)
  })

  it('does not roll back an upgrade once the new agent has synced with the cluster', async () => {
    await putVersion(inVersions('2.0.0'), '2.0.0', 'rm $versions/trial $versions/starts; sleep 2')
    await onTrial('2.0.0')
    expect((await start({ SUBMARINE_TRIAL_SECONDS: '1' })).code).toBe(0)
    expect((await start()).out).toMatch(/^2\.0\.0 /)
    expect(await textOf('failed')).toBeUndefined()
  })
})
