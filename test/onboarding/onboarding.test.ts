import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { formatFingerprint } from '../../client/trust.ts'
import type { CreateResult } from '../../cli/hosts/host-batch.ts'
import { startCli } from '../../cli/testing/run-cli.ts'
import { stepTitles } from '../../onboarding/install/step.ts'
import { packageAgent } from '../../resources/agent-package/package.ts'
import { cutOff, type Lan, startLan } from '../docker/lan.ts'
import { eventually } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { type BareHost, startHost } from './host.ts'

/** Uses a real process, which also shows that the CLI closes its SSH connections and exits. */
const runCli = (...args: Parameters<typeof startCli>) => startCli(...args).ended

/** The tests build on each other, because the hosts are bare only once. */
describe('a cluster from bare hosts', { ...needs.bareHosts, timeout: 600_000 }, () => {
  let directory: string
  let lan: Lan
  const hosts: BareHost[] = []
  /** A host without Docker. */
  let spare: BareHost
  let sshOptions: string[]
  let bundleOptions: string[]
  let deb: string
  /** Packets that left the hosts' own network. */
  let outboundPackets: () => Promise<number[]>
  let env: Record<string, string>

  beforeAll(async () => {
    directory = await mkdtemp(path.join(tmpdir(), 'submarine-onboarding-'))
    env = { SUBMARINE_CONFIG: path.join(directory, 'config.json'), SUBMARINE_PATIENCE_SECONDS: '60' }
    lan = await startLan(4)
    outboundPackets = await cutOff(lan)
    const kinds = [{ systemd: true }, { docker: 'installed' }, {}, { docker: 'none' }] as const
    for (const [at, on] of lan.hosts.entries())
      hosts.push(await startHost({ on, name: `gpu-${at + 1}`, ...kinds[at] }))
    spare = hosts.pop() as BareHost
    const { files } = await packageAgent(directory, undefined, () => undefined)
    const bundle = files.find((file) => file.endsWith('.tar.gz')) ?? ''
    deb = files.find((file) => file.endsWith('.deb')) ?? ''
    bundleOptions = ['--bundle', bundle, '--key', path.join(directory, 'submarine-release.pub')]
    await writeFile(path.join(directory, 'password'), 'bare-metal\n')
    const keys = [...hosts, spare].flatMap(({ hostKey }) => ['--host-key', hostKey])
    sshOptions = [...keys, '--password-file', path.join(directory, 'password')]
  }, 1_500_000)
  afterAll(async () => {
    for (const host of [...hosts, spare]) await host?.close()
    await lan?.stop()
    await rm(directory, { recursive: true, force: true })
  })

  const targets = () => hosts.map(({ target }) => target)
  const submarine = (...args: string[]) => runCli(args, { env, cwd: directory })

  /** Runs a command repeatedly, killing it one step later each time, and finally lets it finish. */
  async function killedAfterEachStep(args: string[], config = env): Promise<void> {
    for (const step of ['upload', 'verify', 'install', 'settings', 'start', 'member'] as const) {
      const running = startCli(args, { env: config, cwd: directory })
      await running.saw(stepTitles[step])
      running.kill()
      await running.ended
    }
    const ended = await runCli(args, { env: config, cwd: directory })
    expect(ended.code, ended.stderr).toBe(0)
  }

  it('cluster setup reports each failed host check with its cause and a command to fix it', async () => {
    const unknown = await submarine('cluster', 'host', 'check', spare.target)
    expect(unknown).toMatchObject({
      code: 4,
      stderr: expect.stringContaining(`add --host-key ${spare.hostKey}`),
    })
    await spare.run('mount -t tmpfs -o size=50m tmpfs /var/tmp')
    await spare.run(
      "setsid perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(Listen => 1, LocalPort => 7460) or die; sleep 600' >/dev/null 2>&1 & until grep -q :1D24 /proc/net/tcp; do sleep 0.1; done",
    )
    const { code, stderr } = await submarine('cluster', 'host', 'check', spare.target, ...sshOptions)
    expect(code).toBe(1)
    expect(stderr).toMatch(
      /failed +Ports 7460-7461 +in use by perl .*\n.*\n +Run on the host as root: kill \d+/,
    )
    expect(stderr).toMatch(/failed +Disk +50 MiB free in \/var\/tmp\n.*\n +Run on the host as root: du /)
    expect(stderr).toMatch(/failed +Docker Engine +not installed\n/)
    await spare.run('umount /var/tmp; pkill perl')
  })

  it('distinguishes a wrong SSH password, a wrong sudo password and missing sudo rights', async () => {
    const wrong = path.join(directory, 'wrong')
    await writeFile(wrong, 'wrong\n')
    const refused = await submarine('cluster', 'host', 'check', spare.target, '--password-file', wrong)
    expect(refused).toMatchObject({
      code: 4,
      stderr: expect.stringContaining('SSH authentication failed for lab'),
    })
    const sudo = await submarine(
      'cluster',
      'host',
      'check',
      spare.target,
      ...sshOptions,
      '--sudo-password-file',
      wrong,
    )
    expect(sudo).toMatchObject({
      code: 4,
      stderr: expect.stringContaining('Incorrect sudo password for lab'),
    })
    const guest = await submarine('cluster', 'host', 'check', `guest@${spare.address}`, ...sshOptions)
    expect(guest).toMatchObject({
      code: 4,
      stderr: expect.stringContaining("run:  usermod -aG sudo 'guest'"),
    })
  })

  it('resumes `cluster create` after it is killed at any step', async () => {
    const own = { ...env, SUBMARINE_CONFIG: path.join(directory, 'trial.json') }
    await killedAfterEachStep(
      [
        'cluster',
        'create',
        spare.target,
        '--name',
        'trial',
        ...sshOptions,
        ...bundleOptions,
        '--ignore',
        'docker',
      ],
      own,
    )
    const listed = await runCli(['node', 'list', '-o', 'json'], { env: own, cwd: directory })
    const { items } = JSON.parse(listed.stdout) as { items: { name: string; liveness: string }[] }
    expect(items).toMatchObject([{ name: spare.name, liveness: 'ready' }])
    const cleaned = await submarine('cluster', 'host', 'clean', spare.target, ...sshOptions, '--yes')
    expect(cleaned.code, cleaned.stderr).toBe(0)
  })

  it('creates a cluster from three hosts after repairing one with --fix', async () => {
    const broken = await submarine('cluster', 'create', ...targets(), ...sshOptions, ...bundleOptions)
    expect(broken).toMatchObject({ code: 1, stderr: expect.stringContaining('The agent was not installed') })
    const began = Date.now()
    const created = await submarine(
      'cluster',
      'create',
      ...targets(),
      ...sshOptions,
      ...bundleOptions,
      '--fix',
      '-o',
      'json',
    )
    expect(created.stderr).toContain('Fixing: service docker start')
    expect(created.code, created.stderr).toBe(0)
    expect(created.stderr).toMatch(/Checks: \d\d passed, 0 failed/)
    console.log(
      `three bare hosts became a cluster in ${((Date.now() - began) / 1000).toFixed(1)} s:\n${created.stderr
        .split('\n')
        .filter((line) => / s$/.test(line))
        .join('\n')}`,
    )
    const { cluster, nodes, origin, password, ca_sha256 } = JSON.parse(created.stdout) as CreateResult
    expect(created.stderr.trimEnd().split('\n').slice(-3)).toEqual([
      `Address:         ${origin}`,
      expect.stringContaining(`Admin password:  ${password}`),
      `CA fingerprint:  ${formatFingerprint(ca_sha256)}`,
    ])
    expect([cluster.name, ...nodes.map(({ name }) => name)]).toEqual(['lab', 'gpu-1', 'gpu-2', 'gpu-3'])
    const contexts = await submarine('context', 'list', '-o', 'json')
    for (const { address } of nodes) expect(contexts.stdout).toContain(address)
    // No bootstrap secret remains on the host.
    const settings = await hosts[0]?.run('cat /etc/submarine/agent.env; ls /etc/submarine /var/tmp')
    expect(settings).toMatch(/^SUBMARINE_FIRST_START=""$/m)
    expect(settings).not.toMatch(/^(SUBMARINE_ADMIN_PASSWORD|onboarding$|submarine-)/m)
    const again = await submarine('cluster', 'create', ...targets(), ...sshOptions, ...bundleOptions)
    expect(again.code, again.stderr).toBe(0)
    expect(again.stderr).toContain('Admin password:  (shown by an earlier run)')
  })

  it('runs the demo and a custom command without sending any packet to the internet', async () => {
    const demo = await submarine('demo')
    expect(demo.code, demo.stderr).toBe(0)
    expect(demo.stdout).toMatch(/accuracy 0\.9\d* on the test set/)
    const run = ['run', '--image', 'submarine-demo:node', '--cpu', '0.1', '--memory', '64Mi', '--no-upload']
    const ended = await submarine(...run, '--', 'sh', '-c', 'echo "from a bare host"; exit 7')
    expect(ended).toMatchObject({ code: 7, stdout: expect.stringContaining('from a bare host') })
    expect(await outboundPackets()).toEqual([0, 0, 0, 0])
    // As a control, check that an outbound packet is counted.
    await spare.run("bash -c 'echo anybody >/dev/udp/192.0.2.1/53' || true")
    expect(await outboundPackets()).toEqual([0, 0, 0, 1])
  })

  it('undoes an interrupted `cluster join` with one command, which also removes the node', async () => {
    const args = ['cluster', 'join', spare.target, ...sshOptions, ...bundleOptions, '--ignore', 'docker']
    const joining = startCli(args, { env, cwd: directory })
    await joining.saw(stepTitles.start)
    joining.kill()
    const nodes = async () => (await submarine('node', 'list')).stdout
    await expect.poll(nodes).toContain(spare.name)
    const cleaned = await submarine('cluster', 'host', 'clean', spare.target, ...sshOptions, '--yes')
    expect(cleaned.code, cleaned.stderr).toBe(0)
    expect(await nodes()).not.toContain(spare.name)
  })

  it('resumes `cluster join` after it is killed at each step, and adds the node only once', async () => {
    await killedAfterEachStep([
      'cluster',
      'join',
      spare.target,
      ...sshOptions,
      ...bundleOptions,
      '--ignore',
      'docker',
    ])
    const { items } = JSON.parse((await submarine('node', 'list', '-o', 'json')).stdout) as {
      items: { name: string; liveness: string }[]
    }
    expect(items.map(({ name, liveness }) => `${name} ${liveness}`).sort()).toEqual(
      [1, 2, 3, 4].map((n) => `gpu-${n} ready`),
    )
  })

  it('removes all agent files and processes when the agent is uninstalled from a host', async () => {
    expect(await submarine('node', 'remove', spare.name, '--yes', '--force')).toMatchObject({ code: 0 })
    const cleaned = await submarine('cluster', 'host', 'clean', spare.target, ...sshOptions, '--yes')
    expect(cleaned.code, cleaned.stderr).toBe(0)
    expect(await spare.run("find / -xdev -name '*submarine*'; pgrep -fa usr/lib/[s]ubmarine || true")).toBe(
      '',
    )
  })

  it('installs, starts, upgrades, removes and purges the Debian package on a systemd host', async () => {
    const [host] = hosts as [BareHost]
    const cleaned = await submarine('cluster', 'host', 'clean', host.target, ...sshOptions, '--yes')
    expect(cleaned.code, cleaned.stderr).toBe(0)
    await host.put(deb, '/root/agent.deb')
    const install = () => host.run('dpkg --install /root/agent.deb')
    expect(await install()).toContain('the agent has not been started')
    const settings = [
      'FIRST_START="--create --cluster-name packaged"',
      `OPTIONS="--advertise ${host.address}:7460"`,
      'ADMIN_PASSWORD="bare-metal"',
    ]
    await host.run(
      `printf 'SUBMARINE_%s\\n' ${settings.map((line) => `'${line}'`).join(' ')} >/etc/submarine/agent.env; systemctl enable --now submarine`,
    )
    const ca = path.join(directory, 'packaged.pem')
    const own = { ...env, SUBMARINE_CONFIG: path.join(directory, 'packaged.json') }
    const login = ['login', `https://${host.address}:7460`, '--ca', ca, '--password-stdin']
    await eventually('signed in', async () => {
      await writeFile(ca, await host.run('cat /var/lib/submarine/tls/ca.pem || true'))
      return (await runCli(login, { env: own, cwd: directory, input: 'bare-metal\n' })).code === 0
    })
    const pid = () => host.run('systemctl show --property MainPID submarine')
    const before = await pid()
    await install()
    expect(await pid()).not.toBe(before)
    await eventually('the upgraded node is ready', async () =>
      /gpu-1 .*ready/.test((await runCli(['node', 'list'], { env: own, cwd: directory })).stdout),
    )
    await host.run('dpkg --remove submarine-agent')
    await expect
      .poll(() => host.run('systemctl is-active submarine; pgrep -f lib/[s]ubmarine; true'))
      .toBe('inactive\n')
    expect(await host.run('dpkg --purge submarine-agent')).toContain('/var/lib/submarine was NOT deleted')
    expect(await host.run('ls -d /etc/submarine /var/lib/submarine 2>/dev/null || true')).toBe(
      '/var/lib/submarine\n',
    )
  })
})
