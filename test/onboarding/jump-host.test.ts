import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import net from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import type { Config } from '../../cli/connection/config.ts'
import type { CreateResult } from '../../cli/hosts/host-batch.ts'
import { startCli } from '../../cli/testing/run-cli.ts'
import { clientOf, openTransport } from '../../main/desktop/client.ts'
import { connect, type Login } from '../../onboarding/index.ts'
import { pathWithSshConfig } from '../../onboarding/testing/ssh-config.ts'
import { packageAgent } from '../../resources/agent-package/package.ts'
import { freePorts } from '../cluster/lab.ts'
import { type Lan, startLan } from '../docker/lan.ts'
import { needs } from '../setup/needs.ts'
import { type BareHost, startHost } from './host.ts'

const exec = promisify(execFile)

describe('hosts behind an OpenSSH jump host', { ...needs.bareHosts, timeout: 600_000 }, () => {
  let directory: string
  let lan: Lan
  const hosts: BareHost[] = []
  let bastion: BareHost, first: BareHost, second: BareHost
  let env: Record<string, string>
  const at = (name: string) => path.join(directory, name)
  const submarine = async (args: string[], input = '') => {
    const { code, stdout, stderr } = await startCli(args, { env, cwd: directory, input }).ended
    expect(code, stderr).toBe(0)
    return stdout
  }
  const sshLogin = async (target: string, more: Partial<Login> = {}) => {
    const host = await connect({ target, ...more }, at('confirmed'))
    onTestFinished(host.close)
    return host
  }

  beforeAll(async () => {
    directory = await mkdtemp(path.join(tmpdir(), 'submarine-jump-'))
    lan = await startLan(3)
    for (const [index, on] of lan.hosts.entries()) {
      const host = await startHost({ on, name: `gpu-${index}`, docker: index === 1 ? 'running' : 'none' })
      hosts.push(host)
      await appendFile(
        at('trusted'),
        `key-${index} ${await host.run('cat /etc/ssh/ssh_host_ed25519_key.pub')}`,
      )
      if (index)
        await host.run(`iptables -A INPUT -s ${lan.bridge.prefix}.1 -p tcp -j REJECT --reject-with tcp-reset`)
    }
    ;[bastion, first, second] = hosts as [BareHost, BareHost, BareHost]
    await first.run('/usr/sbin/sshd -p 2222')
    // The second host accepts only a certificate, which ssh2 does not support.
    await second.run("sed -i 's/^/cert-authority /' /etc/ssh/authorized_keys")
    await exec('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', at('signed')])
    await exec('ssh-keygen', ['-s', second.identity, '-I', 'test', '-n', 'ops', at('signed.pub')])
    await writeFile(
      at('ssh_config'),
      `Host bastion
        HostName ${bastion.address}
        HostKeyAlias key-0
        User guest
        IdentityFile ${bastion.identity}
      Host two
        HostName ${second.address}
        HostKeyAlias key-2
        IdentityFile ${at('signed')}
        ProxyJump bastion,ops@one:2222
      Host by-command
        ProxyCommand ssh -W %h:%p bastion
      Host by-agent
        IdentityAgent ${at('agent')}
      Host by-agent by-command new
        HostKeyAlias unknown
      Host changed
        HostKeyAlias key-2
        StrictHostKeyChecking no
      Host refused
        ProxyJump absent@bastion
      Host * !bastion !two !by-agent
        IdentityFile ${first.identity}
      Host * !bastion
        HostName ${first.address}
        HostKeyAlias key-1
        User ops
        ProxyJump bastion
      Host one new
        Port 2222
      Host *
        BatchMode yes
        UserKnownHostsFile ${at('trusted')}`,
    )
    const PATH = await pathWithSshConfig(directory)
    vi.stubEnv('PATH', PATH)
    env = { PATH, SUBMARINE_CONFIG: at('config.json'), SUBMARINE_PATIENCE_SECONDS: '60' }
  }, 1_500_000)
  afterAll(async () => {
    vi.unstubAllEnvs()
    for (const host of hosts) await host.close()
    await lan?.stop()
    await rm(directory, { recursive: true, force: true })
  })

  // OpenSSH does not know these aliases' host key, so the fallback cannot hide a failure.
  it('logs in over SSH with the port, user, key, ssh-agent and proxy from the SSH config', async () => {
    await expect(sshLogin('new')).rejects.toMatchObject({ code: 'host_key_unknown' })
    const host = await sshLogin('new', { hostKey: first.hostKey, agentSocket: at('stale') })
    expect((await host.run('echo $USER $SSH_CONNECTION', { asUser: true })).out).toMatch(/^ops .* 2222\n/)
    expect(await sshLogin('root@by-command')).toMatchObject({ rights: 'root', address: first.address })
    const agent = spawn('ssh-agent', ['-D', '-a', at('agent')])
    onTestFinished(() => void agent.kill())
    await once(agent.stdout, 'data')
    await exec('ssh-add', [first.identity], { env: { ...process.env, SSH_AUTH_SOCK: at('agent') } })
    expect((await sshLogin('by-agent')).user).toBe('ops')
  })

  it('logs in through two jump hosts with a password or an SSH certificate', async () => {
    expect((await sshLogin('lab@two', { password: second.password })).rights).toBe('sudo password')
    const host = await sshLogin('two')
    expect(await host.run('id -u; echo oh >&2; exit 3')).toEqual({ code: 3, out: '0\n', err: 'oh\n' })
    const upload = host.upload({ from: at('trusted'), to: '/no/such', bytes: 1 }, () => undefined)
    await expect(upload).rejects.toThrow('No such file')
  })

  it('reports a changed host key and a failed login to the jump host', async () => {
    await expect(sshLogin('changed')).rejects.toMatchObject({ code: 'host_key_changed' })
    await expect(sshLogin('refused')).rejects.toThrow(`absent@${bastion.address}: Permission denied`)
  })

  it('creates and uses a cluster whose nodes are reachable only through an SSH jump host', async () => {
    const { files } = await packageAgent(directory, undefined, () => undefined)
    const bundle = files.find((file) => file.endsWith('.tar.gz')) ?? ''
    const options = [
      '--bundle',
      bundle,
      '--key',
      at('submarine-release.pub'),
      '--ignore',
      'docker',
      '-o',
      'json',
    ]
    const rule = 'INPUT -p tcp --dport 7460 -j REJECT --reject-with tcp-reset'
    await first.run(`iptables -A ${rule}`)
    const blocked = await startCli(['cluster', 'create', 'one', ...options], { env, cwd: directory }).ended
    expect(blocked.stderr).toMatch(
      /not reachable directly or through SSH .*ssh bastion: .*refused.*ssh one: /,
    )
    await first.run(`iptables -D ${rule}`)
    const created = JSON.parse(
      await submarine(['cluster', 'create', 'one', 'two', ...options]),
    ) as CreateResult
    expect(created).toMatchObject({
      ssh: 'bastion',
      nodes: [{ address: `${first.address}:7460` }, { address: `${second.address}:7460` }],
    })
    for (const { address } of [first, second])
      for (const port of [22, 7460, 7461])
        await expect(once(net.connect(port, address), 'connect')).rejects.toThrow('ECONNREFUSED')
    expect(await submarine(['node', 'list'])).toMatch(/gpu-2 .*ready/)

    const login = ['login', '--password-stdin']
    const password = `${created.password}\n`
    await submarine(
      [...login, second.address, '--ssh', 'one', '--trust-fingerprint', created.ca_sha256],
      password,
    )
    await submarine(login, password)
    const [context] = (JSON.parse(await readFile(at('config.json'), 'utf8')) as Config).contexts
    expect(context?.ssh).toBe('one')
    const desktop = openTransport({ addresses: [], ...context })
    onTestFinished(() => desktop.close())
    expect((await clientOf(desktop, context?.token).call('version.get', {})).cluster).toEqual(created.cluster)
  })

  it('the CLI runs a task and forwards its port through the saved SSH jump hosts', async () => {
    expect(await submarine(['demo'])).toContain('on the test set')
    const server =
      "require('http').createServer((_, r) => r.end('hello')).listen(8000, () => console.log('up' + 1))"
    const run = ['run', '--name', 'web', '--image', 'submarine-demo:node', '--cpu', '0.5', '--no-upload']
    const task = startCli([...run, '--', 'node', '-e', server], { env, cwd: directory })
    onTestFinished(() => void task.kill())
    await task.saw('up1')
    const [port] = await freePorts(1)
    const forward = startCli(['port-forward', 'web', `${port}:8000`], { env, cwd: directory })
    onTestFinished(() => void forward.kill())
    await forward.saw('Forwarding')
    expect(await (await fetch(`http://127.0.0.1:${port}`)).text()).toBe('hello')
  })
})
