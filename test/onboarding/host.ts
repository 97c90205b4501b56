// A bare host on one machine: Debian with an SSH server, a disk, processes, a name and a network of its own, and where it is
// asked for systemd and a Docker Engine. Used by tests that bring a cluster to hosts which know nothing of it.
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
  /** `lab@ADDRESS`, whom sudo asks for the password; `ops` is asked for none, `guest` may not use it. */
  readonly target: string
  readonly password: string
  /** Path of a private key that opens all three, and root. */
  readonly identity: string
  /** `SHA256:…`, as `ssh-keygen -l` says. */
  readonly hostKey: string
  /** Runs a shell line there, as root and without SSH; returns what it writes. Throws when it fails. */
  readonly run: (line: string) => Promise<string>
  /** Puts a file of this machine there. */
  readonly put: (file: string, to: string) => Promise<void>
  /** Switches it off and takes back all that it left on this machine. */
  readonly close: () => Promise<void>
}

export interface BareHostOptions {
  /** A host of `startLan`. */
  readonly on: Host
  readonly name: string
  /** `installed`: there, but not started. Default: `running`. */
  readonly docker?: 'running' | 'installed' | 'none'
  /** Default: a plain init that starts what is needed. */
  readonly systemd?: boolean
}

/** Starts a host and waits until one can sign in to it. */
export async function startHost({
  on,
  name,
  docker = 'running',
  systemd = false,
}: BareHostOptions): Promise<BareHost> {
  const base = await makeBase()
  // Not below /tmp, which may be memory: images lie here.
  const folder = await mkdtemp(path.join(path.dirname(base), 'host-'))
  const cgroup = `submarine-${path.basename(folder)}`
  const identity = await prepare(folder, docker, systemd)
  const log = openSync(path.join(folder, 'console.log'), 'a')
  const unshare = ['unshare', '--mount', '--uts', '--ipc', '--pid', '--fork', '--kill-child']
  const boot = [path.join(here, 'boot-host.sh'), folder, name, cgroup, systemd ? 'systemd' : 'plain', base]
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
    await rm(folder, { recursive: true, force: true, maxRetries: 10 })
  }
  try {
    await untilAnswering(on.address, machine)
    const run = async (line: string) => {
      const init = await initOf(machine)
      const enter = ['nsenter', '--all', '--target', String(init), '/bin/sh', '-c', line]
      return (await exec(enter[0] ?? '', enter.slice(1), { env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' } }))
        .stdout
    }
    const put = async (file: string, to: string) => copyFile(file, `/proc/${await initOf(machine)}/root${to}`)
    if (docker === 'running')
      await run('timeout 90 sh -c "until docker version >/dev/null 2>&1; do sleep 0.2; done"')
    const shown = await run('ssh-keygen -l -f /etc/ssh/ssh_host_ed25519_key.pub')
    return {
      name,
      address: on.address,
      target: `lab@${on.address}`,
      password: 'bare-metal',
      identity,
      hostKey: shown.split(' ')[1] ?? '',
      run,
      put,
      close,
    }
  } catch (error) {
    const said = await readFile(path.join(folder, 'console.log'), 'utf8')
    await close()
    throw new Error(`${name} did not come up: ${String(error)}\n${said.slice(-3000)}`, { cause: error })
  }
}

const makeBase = async (): Promise<string> =>
  (
    await exec(path.join(here, 'make-base.sh'), {
      env: { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin:/sbin` },
    })
  ).stdout.trim()

/** What this host has on its disk beyond the others: keys, and whether it has an engine. Returns the path of the private key. */
async function prepare(folder: string, docker: BareHostOptions['docker'], systemd: boolean): Promise<string> {
  const at = (name: string) => path.join(folder, name)
  await mkdir(at('upper/etc/ssh'), { recursive: true })
  const makeKey = (file: string) =>
    exec('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', '', '-f', file])
  await makeKey(at('upper/etc/ssh/ssh_host_ed25519_key'))
  await makeKey(at('id_ed25519'))
  // One file for everybody: sshd takes no key that lies in somebody else's home.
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
# Where a test's machine may raise no limit, the engine goes on with those it has.
sed -i 's/^\\([[:space:]]*ulimit .*\\)$/\\1 || true/' /etc/init.d/docker
${docker === 'none' ? 'rm -f /usr/sbin/dockerd /usr/bin/docker /usr/bin/containerd /lib/systemd/system/docker.* /etc/init.d/docker' : ''}
${systemd && docker !== 'running' ? 'rm -f /etc/systemd/system/multi-user.target.wants/docker.service /etc/systemd/system/sockets.target.wants/docker.socket' : ''}
`

async function untilAnswering(address: string, machine: ChildProcess): Promise<void> {
  const deadline = Date.now() + 90_000
  for (;;) {
    if (machine.exitCode !== null || machine.signalCode !== null) throw new Error('it ended')
    if (await greets(address)) return
    if (Date.now() > deadline) throw new Error('no SSH server answers')
    await delay(100)
  }
}

const greets = (address: string): Promise<boolean> =>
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

/** The host's process 1, as this machine numbers it: the child of `unshare`. */
async function initOf(machine: ChildProcess): Promise<number> {
  const children = await readFile(`/proc/${machine.pid}/task/${machine.pid}/children`, 'utf8')
  return Number(children.trim().split(' ')[0])
}
