import { once } from 'node:events'
import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises'
import net from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import Docker from 'dockerode'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import { quoted } from '../../onboarding/install/on-host.ts'
import { packageAgent } from '../../resources/agent-package/package.ts'
import { type Lan, startLan } from '../docker/lan.ts'
import { presetPack } from '../interop/environments/packs.ts'
import { buildPythonImage, pythonImage } from '../interop/serving/programs.ts'
import { debianPrograms } from '../setup/debian-programs.ts'
import { needs } from '../setup/needs.ts'
import { type BareHost, startHost } from './host.ts'

/** Runs a line in a user's login shell. Returns its exit code, and stdout and stderr together. */
async function typed(host: BareHost, user: string, line: string): Promise<{ code: number; output: string }> {
  const printed = await host.run(`su - ${user} -c ${quoted(line)} </dev/null 2>&1; echo "exit $?"`)
  const [, output = '', code] = /^(.*)exit (\d+)\n$/s.exec(printed) ?? []
  return { code: Number(code), output }
}

async function succeed(host: BareHost, user: string, line: string): Promise<string> {
  const { code, output } = await typed(host, user, line)
  expect(code, output).toBe(0)
  return output
}

/** Lets a host's apt reach its Debian mirror through this machine. */
async function forwardMirror(host: BareHost, gateway: string): Promise<net.Server> {
  const mirror = new URL((await host.run('cat /etc/apt/sources.list')).split(' ')[1] ?? '')
  const server = net.createServer((client) => {
    const upstream = net.connect(Number(mirror.port || 80), mirror.hostname)
    for (const socket of [client, upstream]) socket.on('error', () => client.destroy())
    client.pipe(upstream).pipe(client)
  })
  await once(server.listen(0, gateway), 'listening')
  const { port } = server.address() as net.AddressInfo
  await host.run(`echo 'Acquire::http::Proxy "http://${gateway}:${port}";' >/etc/apt/apt.conf.d/proxy`)
  return server
}

/** Replaces sudo with sudo-rs, and GNU's coreutils with uutils, as in Ubuntu 26.04. */
async function useRustTools(host: BareHost): Promise<void> {
  const packages = ['sudo-rs', 'rust-coreutils', 'libsystemd0']
  const directory = path.dirname(
    await debianPrograms('testing', packages, ['usr/bin/sudo-rs', 'usr/bin/coreutils']),
  )
  // The programs contain the path of their C library.
  await cp(directory, host.root + directory, { recursive: true, verbatimSymlinks: true })
  await host.run(`install -m 4755 ${directory}/usr/bin/sudo-rs /usr/bin/sudo
    d=${directory}; while [ $d != / ]; do chmod a+x $d; d=$(dirname $d); done
    ln -s ${directory}/usr/lib/cargo/bin/coreutils/* /usr/local/bin/`)
}

/** The tests build on each other, because the hosts are bare only once. */
describe('a cluster that is created on the server', { ...needs.bareHosts, timeout: 600_000 }, () => {
  let directory: string
  let lan: Lan
  let mirror: net.Server
  /** Has no Docker, no SSH and no Node. */
  let server: BareHost
  /** Has sudo-rs and uutils. */
  let second: BareHost
  let archive: string
  let join: string

  beforeAll(async () => {
    directory = await mkdtemp(path.join(tmpdir(), 'submarine-on-server-'))
    lan = await startLan(2)
    const [one, two] = lan.hosts as [Lan['hosts'][0], Lan['hosts'][0]]
    server = await startHost({ on: one, name: 'gpu-1', systemd: true, docker: 'installed' })
    second = await startHost({ on: two, name: 'gpu-2' })
    await server.run('apt-get purge -y docker.io containerd runc openssh-server openssh-client 2>&1 || true')
    mirror = await forwardMirror(server, `${lan.bridge.prefix}.1`)
    await useRustTools(second)
    const { files } = await packageAgent(directory, undefined, () => undefined)
    archive = files.find((file) => file.endsWith('-x64.tar.gz')) ?? ''
    for (const host of [server, second]) await host.run('echo bare-metal >/etc/lab-password')
    await server.put(archive, `/home/ops/${path.basename(archive)}`)
    join = `cluster join ${second.target} --fix --host-key ${second.hostKey} --password-file /etc/lab-password`
  }, 1_500_000)
  afterAll(async () => {
    for (const host of [server, second]) await host?.close()
    mirror?.close()
    await lan?.stop()
    await rm(directory, { recursive: true, force: true })
  })

  const ops = (line: string) => succeed(server, 'ops', line)

  it('asks for the address of a machine that has several, before it changes anything', async () => {
    expect(await server.run('command -v node dockerd docker ssh sshd || true')).toBe('')
    await server.run('ip address add 192.168.77.5/24 dev eth0')
    const line =
      'tar xf submarine-agent-*.tar.gz && sudo submarine-agent-*/bin/submarine cluster create --fix'
    const { code, output } = await typed(server, 'ops', line)
    await server.run('ip address del 192.168.77.5/24 dev eth0')
    expect(code, output).toBe(2)
    expect(output).toContain(`--advertise ${server.address}`)
    expect(output).toContain('--advertise 192.168.77.5')
    expect(await server.run('command -v dockerd; ls /etc/submarine 2>/dev/null || true')).toBe('')
  })

  it('creates a cluster from the unpacked archive, and logs in the user who ran sudo', async () => {
    const output = await ops(
      'umask 077; tar xf submarine-agent-*.tar.gz && sudo submarine-agent-*/bin/submarine cluster create --fix',
    )
    expect(output).toMatch(/failed +Docker Engine +not installed/)
    expect(output).toMatch(/Fixing: .*docker\.io/)
    expect(output).not.toMatch(/Run on the host as root: .*docker\.io/)
    expect(output).toMatch(/Checks: \d+ passed, 0 failed/)
    expect(output).toContain(`Address:         https://${server.address}:7460`)
    expect(await ops('rm -r submarine-agent-*; submarine node list')).toMatch(/gpu-1 .*ready/)
    expect(await server.run('find /home/ops ! -user ops; ls -d /tmp/submarine-* 2>/dev/null || true')).toBe(
      '',
    )
  })

  it('keeps the address when the command runs again, also with the HOME of the user', async () => {
    await server.run('ip address add 192.168.77.5/24 dev eth0')
    const output = await ops('sudo -E submarine cluster create && submarine cluster host check')
    await server.run('ip address del 192.168.77.5/24 dev eth0')
    expect(output).toContain(`Address:         https://${server.address}:7460`)
    expect(await server.run('find /home/ops ! -user ops')).toBe('')
  })

  it('tells a wrong password from a refusal by sudo-rs', async () => {
    const env = { SUBMARINE_CONFIG: path.join(directory, 'config.json') }
    const wrong = path.join(directory, 'wrong')
    await writeFile(wrong, 'wrong\n')
    const login = ['--host-key', second.hostKey, '-i', second.identity, '--sudo-password-file', wrong]
    const check = (user: string) =>
      runCli(['cluster', 'host', 'check', `${user}@${second.address}`, ...login], { env })
    expect(await second.run('sudo --version')).toContain('sudo-rs')
    expect((await check('lab')).stderr).toContain('Incorrect sudo password for lab')
    expect((await check('guest')).stderr).toContain('Permission denied: guest cannot use sudo')
  })

  it("joins a second host from the first node's CLI, with the same files and release key", async () => {
    const output = await ops(`submarine ${join}`)
    // The first node has no SSH server, so its firewall is updated directly.
    expect(output).toMatch(/gpu-1\n +ok +Firewall/)
    expect(await ops('submarine node list')).toMatch(/gpu-2 .*ready/)
    const files =
      'cd /usr/lib/submarine; sha256sum --check --quiet SHA256SUMS; cat SHA256SUMS lib/release.pub'
    expect(await second.run(files)).toBe(await server.run(files))
  })

  it('starts a notebook on the second node', async () => {
    await buildPythonImage(new Docker({ socketPath: `${second.root}/run/docker.sock` }), '/usr/bin')
    await server.put(await presetPack('jupyterlab'), '/var/tmp/jupyterlab.tar')
    const listed = await ops(`set -e
      submarine node cordon gpu-1
      submarine environment import /var/tmp/jupyterlab.tar
      submarine environment settings --jupyterlab admin/jupyterlab
      submarine notebook start --no-browser --image ${pythonImage} --cpu 0.5 --memory 1Gi
      submarine notebook list`)
    expect(listed).toMatch(/Running|Ready/i)
    expect(await second.run('pgrep -fa [j]upyter')).toContain('jupyter')
  })

  it('uninstalls the agent from this machine, for a user whose sudo needs a password', async () => {
    await ops('submarine node remove gpu-2 --yes --force')
    const clean = 'submarine cluster host clean --yes'
    expect(await typed(second, 'lab', clean)).toMatchObject({
      code: 4,
      output: expect.stringContaining('sudo requires a password for lab on gpu-2'),
    })
    await succeed(second, 'lab', `${clean} --sudo-password-file /etc/lab-password`)
    expect(await second.run('ls -d /usr/lib/submarine /etc/submarine 2>/dev/null || true')).toBe('')
    expect(await second.run('docker network ls; iptables -S')).not.toMatch(/sdc-|SUBMARINE/)
  })

  it("refuses to pass on a changed agent, and joins a host from the console's CLI", async () => {
    const cli = '/usr/lib/submarine/bin/node submarine.mjs'
    await ops('cp /usr/lib/submarine/lib/cli/submarine.mjs .')
    await server.run('cd /usr/lib/submarine; cp LICENSE /root/; echo changed >>LICENSE')
    expect((await typed(server, 'ops', `${cli} ${join}`)).output).toContain(
      'This node cannot provide its agent: LICENSE: FAILED',
    )
    await server.run('cp /root/LICENSE /usr/lib/submarine/')
    await ops(`${cli} ${join}`)
    expect(await ops('submarine node list')).toMatch(/gpu-2 .*ready/)
  })

  it('resumes on this machine after the command is killed', async () => {
    await server.put(archive, `/home/ops/${path.basename(archive)}`)
    await ops('sudo submarine cluster host clean --yes; tar xf submarine-agent-*.tar.gz')
    const create = 'submarine-agent-*/bin/submarine cluster create'
    // The CLI ends at its first output after grep has exited.
    const killedAt = (step: string) => ops(`${create} 2>&1 | grep -m 1 '${step}'`)
    await killedAt('Install agent')
    expect(await killedAt('Upload agent')).toContain('already installed')
    await killedAt('Start agent')
    expect(await ops(create)).toContain('Cluster lab is ready with 1 node')
  })

  it('restores a backup as the guide says, and joins a host that has the same host name', async () => {
    const passphrase = '--passphrase-file backup.pass'
    await ops(`set -e; umask 077; echo a-long-passphrase >backup.pass
      submarine user create ana
      submarine cluster backup lab --full ${passphrase}
      sudo submarine cluster host clean --yes`)
    const restored = await ops(`set -e
      sudo submarine-agent-*/install.sh
      sudo submarine cluster host check --fix
      sudo submarine cluster restore lab ${passphrase}`)
    await ops(/sudo systemctl .*/.exec(restored)?.[0] ?? 'false')
    await expect
      .poll(async () => (await typed(server, 'ops', 'submarine user list')).output, { timeout: 120_000 })
      .toContain('ana')
    await second.run('hostname gpu-1; echo 127.0.1.1 gpu-1 >>/etc/hosts')
    await ops(`submarine ${join.replace('join', 'host clean').replace('--fix', '--yes')}`)
    expect(await ops(`submarine ${join}`)).toContain('named gpu-1-2, because another node is named gpu-1')
    expect(await ops('submarine node list')).toMatch(/gpu-1-2 .*ready/)
  })
})
