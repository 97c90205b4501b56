import { type ChildProcess, execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli, startCli } from '../../../cli/testing/run-cli.ts'
import { cliEntry } from '../../setup/cli-entry.ts'
import { spawnOn } from './network.ts'
import { type Site, startSite } from './site.ts'
import { needsVm } from './vm.ts'

const image = 'lab/probe:1'
const small = ['--image', image, '--cpu', '0.2', '--memory', '128Mi', '--no-upload']
const slowly = { timeout: 120_000, interval: 1_000 }

let site: Site
let secondNode: ChildProcess | undefined

const checkHost = async (...options: string[]) =>
  site.submarine('cluster', 'host', 'check', ...(await site.vm.sshArguments()), ...options)

/** Returns the ports that the firewall lets through. It drops or rejects the others, whereas the kernel resets. */
async function reachable(from: 'user' | 'node', ports: number[]): Promise<number[]> {
  const tryPort = async (port: number) => {
    const line = ['timeout', '5', 'bash', '-c', `: </dev/tcp/${site.vm.address}/${port}`]
    const [program = '', ...args] = from === 'node' ? site.vm.network.router.command(line) : line
    return promisify(execFile)(program, args, { env: { ...process.env, LC_ALL: 'C' } }).then(
      () => [port],
      ({ stderr }: { stderr: string }) => (stderr.includes('Connection refused') ? [port] : []),
    )
  }
  return (await Promise.all(ports.map(tryPort))).flat()
}

const userPorts = [7460, 7461, 17_000, 17_999]
const nodePorts = [...userPorts, 18_000, 19_999, 45_000]
const ports = [111, ...nodePorts]

/** The arguments of probe.py: read a private file from a privileged port, and from an export that takes any port. */
const attack = () => [
  'python3',
  '-S',
  '/probe.py',
  ...['secure 701', 'insecure'].map((one) => `read ${site.vm.address} ${one}`),
]
const lines = (text: string) => text.trim().split(/\r?\n/)

/** `exec` writes to the stdout of its process, so it needs one of its own. */
const attackByExec = async () =>
  lines((await startCli(['exec', 'long', '--', ...attack()], site.cli).ended).stdout)

/** Attacks from a plain container as a control, and then from a task that runs as root, which may bind any port. */
async function expectProtectedExports(): Promise<void> {
  const quoted = attack().map((word) => `'${word}'`)
  const plain = () => site.vm.run(`docker run --rm --user 20001 --cap-drop ALL ${image} ${quoted.join(' ')}`)
  // A new NFS server refuses reads during its grace period.
  await expect.poll(plain, slowly).toBe('original\noriginal')
  const task = await site.succeed('run', ...small, '--user', 'root', '--', ...attack())
  expect(lines(task)).toEqual(['ECONNREFUSED', 'ECONNREFUSED'])
}

/** The tests build on each other, because the server is fresh only once. */
describe('a fresh Debian 13 server with ufw', needsVm, () => {
  beforeAll(async () => {
    site = await startSite({
      disk: 'fresh',
      prepare: `sh '${path.join(import.meta.dirname, 'installation.sh')}'`,
    })
  }, 900_000)
  afterAll(async () => {
    secondNode?.kill('SIGKILL')
    await site?.stop()
  })

  it('says that the package mirror is unreachable when --fix cannot install Docker offline', async () => {
    await site.vm.run(
      `echo 'Acquire::http::Proxy "DIRECT"; Acquire::Retries 0;' >/etc/apt/apt.conf.d/zz-offline`,
    )
    const { code, stderr } = await site.submarine(
      ...(await site.createArguments()),
      '--fix',
      '--ignore',
      'firewall',
    )
    await site.vm.run('rm /etc/apt/apt.conf.d/zz-offline')
    expect(stderr).toMatch(/failed +Firewall +ufw blocks ports 7460-7461, 17000-17999\n/)
    expect(stderr).toContain('hint: The host cannot reach a package repository.')
    expect(code).toBe(1)
    expect(await reachable('user', ports)).toEqual([])
  })

  it("waits for another program's dpkg lock, and keeps installing Docker when the connection is lost", async () => {
    const hold =
      'import fcntl, time; f = open("/var/lib/dpkg/lock-frontend", "w"); fcntl.lockf(f, fcntl.LOCK_EX); time.sleep(900)'
    await site.vm.run(`systemd-run --quiet --unit updates python3 -c '${hold}'`)
    const creating = startCli([...(await site.createArguments()), '--fix'], site.cli)
    await creating.saw('Waiting for the other package manager')
    await site.vm.run('systemctl stop updates')
    const logged = (text: string) =>
      site.vm.run(
        `timeout 400 sh -c "until grep -q '${text}' /var/log/submarine-fix.log; do sleep 0.5; done"`,
      )
    await logged('Need to get')
    creating.kill()
    await logged('Unpacking docker.io')
  })

  it('resumes after power cuts during the installation of Docker and of the agent', async () => {
    await site.vm.cutPower()
    await site.vm.powerOn()
    const creating = startCli([...(await site.createArguments()), '--fix'], site.cli)
    await creating.saw('Install agent: ')
    await site.vm.cutPower()
    creating.kill()
    expect(creating.said()).toContain('Fixing: dpkg --configure -a;')
    await site.vm.powerOn()
    const { code, stderr } = await site.submarine(...(await site.createArguments()), '--fix')
    expect(code, stderr).toBe(0)
    expect(stderr).toContain('Cluster lab is ready with 1 node.')
    await site.vm.run(`docker import --change 'ENV PATH=/bin' /root/probe.tar ${image}`)
    // Two boots and three installations on an emulated CPU take longer than the other tests.
  }, 1_800_000)

  it("keeps tasks from reading another user's files on the kernel's NFS server", async () => {
    await site.vm.run('systemctl start nfs-server; ufw allow 2049/tcp')
    await runCli(['admin', 'policy', 'set', '-'], { ...site.cli, input: '{"root": ["*"]}' })
    await site.succeed('run', ...small, '--name', 'long', '--detach', '--', 'sleep', '3600')
    await expectProtectedExports()
    expect(await attackByExec()).toEqual(['EACCES', 'ECONNREFUSED'])
  })

  it('keeps tasks and servers running and filtered through reloads, an agent restart and a prune', async () => {
    const serve = 'echo ok >/tmp/index.html; exec httpd -f -p $PORT -h /tmp'
    await site.succeed('serve', '--name', 'web', ...small.slice(0, -1), '--', 'sh', '-c', serve)
    const containers = () =>
      site.vm.run(`docker ps --format '{{.ID}} {{.Command}}' | grep -e sleep -e echo | sort`)
    const before = await containers()
    await site.vm.run(
      'systemctl daemon-reload; systemctl restart submarine; docker system prune --force; ufw reload',
    )
    await expectProtectedExports()
    expect(await attackByExec()).toEqual(['EACCES', 'ECONNREFUSED'])
    expect(await containers()).toBe(before)
    expect(await site.succeed('endpoint', 'call', 'web', '--path', '/')).toContain('ok')
    const usage = async () =>
      JSON.parse(await site.succeed('experiment', 'usage', 'long', '-o', 'json')) as unknown
    await expect.poll(usage, slowly).toMatchObject({ tasks: [{ cpu: {}, memory: {} }] })
    await site.succeed('endpoint', 'delete', 'web', '-y')
  })

  it('runs tasks and protects the NFS server after a restart of Docker', async () => {
    await site.vm.run('systemctl restart docker')
    await expectProtectedExports()
  })

  it('saves the outputs of a task, and stops a task that exceeds --disk', async () => {
    const fill = 'head -c 30000000 /dev/zero >$SUBMARINE_OUTPUT/big; sleep 600'
    const filling = site.submarine('run', ...small, '--disk', '10Mi', '--', 'sh', '-c', fill)
    await site.succeed(
      'run',
      ...small,
      '--name',
      'save',
      '--',
      'sh',
      '-c',
      'echo 42 >"$SUBMARINE_OUTPUT/answer"',
    )
    await site.succeed('experiment', 'download', 'save', '--to', 'results')
    expect(await readFile(path.join(site.cli.cwd, 'results/answer'), 'utf8')).toBe('42\n')
    expect((await filling).stderr).toContain('Request more with --disk')
  })

  it("opens the users' ports to everyone, and the ports of distributed jobs only to other nodes", async () => {
    expect(await reachable('node', ports)).toEqual(userPorts)
    const { router } = site.vm.network
    const { token } = JSON.parse(await site.succeed('cluster', 'token', '-o', 'json')) as { token: string }
    const options = [
      '--data',
      `${site.vm.directory}/second`,
      '--name',
      'second',
      '--no-docker',
      '--join',
      token,
    ]
    secondNode = spawnOn(router, [
      process.execPath,
      cliEntry,
      'agent',
      'start',
      ...options,
      '--advertise',
      `${router.address}:7460`,
    ])
    secondNode.stderr?.resume()
    await expect.poll(() => site.succeed('node', 'list'), slowly).toMatch(/second .*ready/)
    const { code, stderr } = await checkHost('--fix')
    expect(stderr).toContain(`ufw blocks ports 1024-65535 (${router.address})`)
    expect(code, stderr).toBe(0)
    expect(await reachable('node', ports)).toEqual(nodePorts)
    expect(await reachable('user', ports)).toEqual(userPorts)
  })

  it('lets tasks reach their agent when ufw admits only the LAN', async () => {
    const subnet = site.vm.address.replace(/\d+$/, '0/24')
    await site.vm.run(
      `ufw allow from ${subnet} to any port 7460:7461 proto tcp; ufw delete allow 7460:7461/tcp`,
    )
    const { code, stderr } = await checkHost('--fix')
    expect(stderr).toContain('ufw blocks ports 7460-7461 (docker0, br-+)')
    expect(code, stderr).toBe(0)
    const probe = ['python3', '-S', '/probe.py', 'tcp host.docker.internal 7460']
    expect(await site.succeed('run', ...small, '--', ...probe)).toBe('open\n')
  })

  it("opens the ports in the firewalld zone of the server's interface, also after a reload", async () => {
    await site.vm.run(`ufw disable; systemctl start firewalld
      firewall-cmd --permanent --zone work --add-interface $(ls /sys/class/net | grep ^e); firewall-cmd --reload
      systemctl restart docker`)
    expect(await reachable('node', ports)).toEqual([])
    const { code, stderr } = await checkHost('--fix')
    expect(code, stderr).toBe(0)
    expect(await reachable('user', ports)).toEqual(userPorts)
    await site.vm.run('firewall-cmd --reload')
    expect(await reachable('node', ports)).toEqual(nodePorts)
    await expectProtectedExports()
  })

  it("removes the agent and its firewall rules with one command, and leaves the admin's own rules", async () => {
    await site.succeed('cluster', 'host', 'clean', ...(await site.vm.sshArguments()), '--yes')
    expect(await reachable('node', ports)).toEqual([])
    expect(lines(await site.vm.run('ufw show added | grep ^ufw'))).toEqual([
      'ufw allow 22/tcp',
      'ufw allow 2049/tcp',
      expect.stringMatching(/^ufw allow from [\d.]+\/24 to any port 7460:7461/),
    ])
    expect(
      await site.vm.run(
        'ls -d /etc/submarine* /usr/lib/submarine* /var/lib/submarine* /var/tmp/submarine* 2>/dev/null || true',
      ),
    ).toBe('')
  })
})
