import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { eventually, freePorts } from '../test/cluster/lab.ts'
import type { Host } from '../test/docker/lan.ts'

const exec = promisify(execFile)

export interface Rsync {
  /** Runs `rsync -a` over SSH, on `client` or else on this machine. The remote path starts with `host:`. */
  copy(from: string, to: string, options?: { fsync?: boolean; client?: Host }): Promise<unknown>
  stop(): Promise<unknown>
}

/** Installs rsync and OpenSSH, and starts a private SSH server on `host` or on loopback. Needs root on Debian. */
export async function startRsync(directory: string, host?: Host): Promise<Rsync> {
  const installer = path.join(import.meta.dirname, '../test/setup/debian.sh')
  await exec('bash', [installer, 'rsync', 'openssh-server', 'openssh-client'])
  const at = (name: string) => path.join(directory, name)
  const address = host?.address ?? '127.0.0.1'
  const [port] = await freePorts(1)
  for (const needed of [directory, '/run/sshd']) await mkdir(needed, { recursive: true })
  for (const key of ['host', 'user'])
    await exec('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', at(key)])
  const server = [
    `ListenAddress ${address}:${port}`,
    `HostKey ${at('host')}`,
    `AuthorizedKeysFile ${at('user.pub')}`,
    ...['PidFile none', 'StrictModes no', 'PasswordAuthentication no', 'KbdInteractiveAuthentication no'],
  ]
  const client = [
    ...[`HostName ${address}`, `Port ${port}`, `IdentityFile ${at('user')}`],
    ...[`UserKnownHostsFile ${at('known_hosts')}`, 'StrictHostKeyChecking accept-new', 'BatchMode yes'],
  ]
  await writeFile(at('sshd_config'), `${server.join('\n')}\n`)
  await writeFile(at('ssh_config'), `${client.join('\n')}\n`)
  const sshd = spawn(...commandOn(host, ['/usr/sbin/sshd', '-D', '-f', at('sshd_config')]), {
    stdio: 'inherit',
  })
  const ended = once(sshd, 'exit')
  const stop = () => (sshd.kill(), ended)
  const logIn = () => exec('ssh', ['-F', at('ssh_config'), 'host', 'true']).catch(() => undefined)
  await eventually('sshd accepts a login', logIn, 20).catch(async (error: unknown) => {
    await stop()
    throw error
  })
  const rsync = ['rsync', '-a', '-e', `ssh -F ${at('ssh_config')}`]
  const copy: Rsync['copy'] = (from, to, options = {}) =>
    exec(...commandOn(options.client, [...rsync, ...(options.fsync ? ['--fsync'] : []), from, to]))
  return { copy, stop }
}

function commandOn(host: Host | undefined, line: string[]): [program: string, args: string[]] {
  const [program = '', ...args] = host?.command(line) ?? line
  return [program, args]
}
