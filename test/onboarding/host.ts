// Simulates a bare Debian host with an SSH server and its own disk, processes, host name and network. systemd
// and Docker are optional. Tests install a cluster on such hosts.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import net from 'node:net'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { removeCgroup } from '../docker/engine.ts'
import type { Host } from '../docker/lan.ts'

const exec = promisify(execFile)
const here = import.meta.dirname

export interface BareHost {
  readonly name: string
  readonly address: string
  /** `lab@ADDRESS`. `lab` has sudo with a password, `ops` has it without one, and `guest` has no sudo. */
  readonly target: string
  readonly password: string
  /** Path of a private key for these three users and root. */
  readonly identity: string
  /** The `SHA256:…` fingerprint from `ssh-keygen -l`. */
  readonly hostKey: string
  /** Runs a shell command on the host as root, without SSH. Returns its stdout, and throws if it fails. */
  readonly run: (line: string) => Promise<string>
  /** The path, on this machine, of the host's root directory. */
  readonly root: string
  /** Copies a local file to the host. */
  readonly put: (file: string, to: string) => Promise<void>
  /** Stops the host and removes its files and cgroup. */
  readonly close: () => Promise<void>
}

export interface BareHostOptions {
  /** A host of `startLan`. */
  readonly on: Host
  readonly name: string
  /** `installed` means installed but not started. The default is `running`. */
  readonly docker?: 'running' | 'installed' | 'none'
  /** Boots with systemd instead of the default minimal init. */
  readonly systemd?: boolean
}

/** Starts a host and waits until its SSH server responds. */
export async function startHost({
  on,
  name,
  docker = 'running',
  systemd = false,
}: BareHostOptions): Promise<BareHost> {
  const base = await makeBase()
  // Avoid /tmp, which may be a tmpfs, because the host stores images here.
  const directory = await mkdtemp(path.join(path.dirname(base), 'host-'))
  const cgroup = `submarine-${path.basename(directory)}`
  const identity = await prepare(directory, docker, systemd)
  const log = openSync(path.join(directory, 'console.log'), 'a')
  const unshare = ['unshare', '--mount', '--uts', '--ipc', '--pid', '--fork', '--kill-child']
  const boot = [path.join(here, 'boot-host.sh'), directory, name, cgroup, systemd ? 'systemd' : 'plain', base]
  const [command = '', ...args] = on.command(['setpriv', '--pdeathsig', 'KILL', ...unshare, ...boot])
  const machine = spawn(command, args, { stdio: ['ignore', log, log] })
  closeSync(log)
  const close = async () => {
    if (machine.exitCode === null && machine.signalCode === null) {
      const ended = once(machine, 'exit')
      machine.kill('SIGKILL')
      await ended
    }
    await removeCgroup(cgroup)
    await rm(directory, { recursive: true, force: true, maxRetries: 10 })
  }
  try {
    await waitForSsh(on.address, machine)
    const run = async (line: string) => {
      const init = await initOf(machine)
      const enter = ['nsenter', '--all', '--target', String(init), '/bin/sh', '-c', line]
      return (await exec(enter[0] ?? '', enter.slice(1), { env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' } }))
        .stdout
    }
    const put = async (file: string, to: string) => copyFile(file, `/proc/${await initOf(machine)}/root${to}`)
    if (docker === 'running')
      await run('timeout 90 sh -c "until docker version >/dev/null 2>&1; do sleep 0.2; done"')
    const keyInfo = await run('ssh-keygen -l -f /etc/ssh/ssh_host_ed25519_key.pub')
    return {
      name,
      address: on.address,
      target: `lab@${on.address}`,
      password: 'bare-metal',
      identity,
      hostKey: keyInfo.split(' ')[1] ?? '',
      run,
      root: `/proc/${await initOf(machine)}/root`,
      put,
      close,
    }
  } catch (error) {
    const consoleLog = await readFile(path.join(directory, 'console.log'), 'utf8')
    await close()
    throw new Error(`${name} did not come up: ${String(error)}\n${consoleLog.slice(-3000)}`, { cause: error })
  }
}

const makeBase = async (): Promise<string> =>
  (
    await exec(path.join(here, 'make-base.sh'), {
      env: { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin:/sbin` },
    })
  ).stdout.trim()

/** Writes the host's own files: SSH keys and the Docker setup. Returns the path of the private key. */
async function prepare(
  directory: string,
  docker: BareHostOptions['docker'],
  systemd: boolean,
): Promise<string> {
  const at = (name: string) => path.join(directory, name)
  await mkdir(at('upper/etc/ssh'), { recursive: true })
  const makeKey = (file: string) =>
    exec('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', '', '-f', file])
  await makeKey(at('upper/etc/ssh/ssh_host_ed25519_key'))
  await makeKey(at('id_ed25519'))
  // All users share one file, because sshd rejects a key file in another user's home.
  await writeFile(at('upper/etc/ssh/authorized_keys'), await readFile(at('id_ed25519.pub')))
  const config = ['HostKey /etc/ssh/ssh_host_ed25519_key', 'AuthorizedKeysFile /etc/ssh/authorized_keys']
  const sshd = [
    ...config,
    'PasswordAuthentication yes',
    'UsePAM yes',
    'UseDNS no',
    'MaxStartups 100',
    'Subsystem sftp internal-sftp',
  ]
  await writeFile(at('upper/etc/ssh/sshd_config'), `${sshd.join('\n')}\n`)
  if (docker === 'running') await writeFile(at('upper/etc/start-docker'), '')
  await writeFile(at('first-boot'), firstBoot(docker ?? 'running', systemd), { mode: 0o755 })
  return at('id_ed25519')
}

/** Runs in the new root before its init. */
const firstBoot = (docker: string, systemd: boolean): string => `#!/bin/sh
set -e
# The test machine may forbid raising limits. Docker then starts with the current ones.
sed -i 's/^\\([[:space:]]*ulimit .*\\)$/\\1 || true/' /etc/init.d/docker
${docker === 'none' ? 'rm -f /usr/sbin/dockerd /usr/bin/docker /usr/bin/containerd /lib/systemd/system/docker.* /etc/init.d/docker' : ''}
${systemd && docker !== 'running' ? 'rm -f /etc/systemd/system/multi-user.target.wants/docker.service /etc/systemd/system/sockets.target.wants/docker.socket' : ''}
`

async function waitForSsh(address: string, machine: ChildProcess): Promise<void> {
  const deadline = Date.now() + 90_000
  for (;;) {
    if (machine.exitCode !== null || machine.signalCode !== null) throw new Error('it ended')
    if (await sendsSshBanner(address)) return
    if (Date.now() > deadline) throw new Error('no SSH server answers')
    await delay(100)
  }
}

const sendsSshBanner = (address: string): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = net.connect({ host: address, port: 22, timeout: 2_000 })
    const end = (answer: boolean) => {
      socket.destroy()
      resolve(answer)
    }
    socket.once('data', (text) => end(text.toString().startsWith('SSH-')))
    socket.once('timeout', () => end(false))
    socket.once('error', () => end(false))
    socket.once('close', () => end(false))
  })

/** Returns the PID, on this machine, of the host's init. That process is the child of `unshare`. */
async function initOf(machine: ChildProcess): Promise<number> {
  const children = await readFile(`/proc/${machine.pid}/task/${machine.pid}/children`, 'utf8')
  return Number(children.trim().split(' ')[0])
}
