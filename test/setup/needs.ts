// Requirements of a test, as options for `describe` and `test`. If one is not met, the test is skipped, and the
// summary (test/setup/skips.ts) names the test and says how to meet the requirement.
//
//   describe('containers', needs.engine, () => { … })
//   test('in a browser on real containers', allOf(needs.engine, needs.chromium), () => { … })
import { spawnSync } from 'node:child_process'
import { accessSync, constants, existsSync } from 'node:fs'
import path from 'node:path'

declare module 'vitest' {
  interface TaskMeta {
    lacking?: Lacking
  }
}

export interface Lacking {
  /** The missing program or capability. */
  what: string
  /** How to get it. */
  remedy: string
  /** Whether CI may skip the test too. True only for things that no Debian package provides. */
  allowedInCi: boolean
}

export interface Need {
  skip?: true
  meta?: { lacking: Lacking }
}

/** The path of libfaketime, which shifts the clock of a process that preloads it. */
export const faketime = `/usr/lib/${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu/faketime/libfaketimeMT.so.1`

const setup = 'run the tests with --setup, as root on Debian'

const root = need(process.getuid?.() === 0, { what: 'root', remedy: 'run the tests as root' })
const namespaces = allOf(
  root,
  commands('ip', 'nsenter', 'setpriv'),
  need(() => succeeds('unshare', ['--net', '--mount', 'true']), {
    what: 'network namespaces',
    remedy: 'run on a machine or container with CAP_SYS_ADMIN and CAP_NET_ADMIN',
  }),
)

export const needs = {
  /** A slow test in a file whose other tests run for every change. */
  fullRun: need(!process.env['SUBMARINE_TEST_QUICK'], {
    what: 'a full run',
    remedy: 'add --full, or name the file',
    allowedInCi: true,
  }),
  root,
  /** Network namespaces with links between them: several hosts on one machine. */
  namespaces,
  /** A private Docker Engine (test/docker/engine.ts). */
  engine: allOf(namespaces, commands('dockerd', 'containerd', 'runc', 'iptables')),
  /** Bare Debian hosts with an SSH server (test/onboarding/host.ts). */
  bareHosts: allOf(namespaces, commands('debootstrap', 'ssh-keygen')),
  /** Network partitions, full disks, clock jumps and disk errors (test/chaos). */
  chaos: allOf(
    namespaces,
    commands('iptables', 'strace', 'dockerd', 'containerd', 'runc', 'micromamba'),
    need(existsSync(faketime), { what: 'libfaketime', remedy: setup }),
  ),
  /** Shifted clocks. */
  faketime: need(existsSync(faketime), { what: 'libfaketime', remedy: setup }),
  /** etcd in network namespaces, for the Raft benchmark. */
  etcd: allOf(namespaces, commands('etcd', 'etcdctl')),
  /** Prometheus and its rule checker. */
  prometheus: commands('prometheus', 'promtool'),
  /** An NFS server in user space (test/interop/nfs). */
  ganesha: commands('ganesha.nfsd'),
  /** OpenLDAP, which the test starts itself (test/interop/ldap/slapd.ts). */
  slapd: commands('slapd', 'slapadd'),
  /** MIT Kerberos, which the test starts itself (test/setup/realm.ts). */
  kerberos: commands('krb5kdc', 'kdb5_util', 'kadmin.local', 'kinit', 'kvno'),
  /** Debian's docker-registry, for images behind a password. */
  registry: commands('docker-registry'),
  chromium: need(chromium() !== undefined, { what: 'Chromium', remedy: setup }),
  /** The desktop app in the test Electron (test/setup/electron.ts), on its own display. */
  electron: allOf(
    process.getuid?.() === 0 ? namespaces : {},
    commands('Xvfb', 'openbox', 'dbus-daemon', 'gnome-keyring-daemon', 'dunst', 'xdotool', 'xclip', 'xprop'),
    need(hasElectron, {
      what: 'Electron',
      remedy: 'install micromamba on x64 Linux, or set ELECTRON_OVERRIDE_DIST_PATH',
    }),
  ),
  /** Edits Chromium's certificate store. */
  certutil: commands('certutil'),
  python: need(() => succeeds('python3', ['-c', '']), { what: 'Python 3', remedy: setup }),
  git: commands('git'),
  /** Captures the screen of a real terminal. */
  tmux: commands('tmux'),
  /** Small ext4 file systems in files. */
  loopDisks: allOf(
    namespaces,
    commands('mkfs.ext4', 'fallocate'),
    need(existsSync('/dev/loop-control'), { what: 'loop devices', remedy: 'load the loop module' }),
  ),
  /** A file system that never answers. */
  fuse: need(existsSync('/dev/fuse'), { what: '/dev/fuse', remedy: 'load the fuse module' }),
  gpu: need(() => succeeds('nvidia-smi', ['-L']), {
    what: 'an NVIDIA GPU',
    remedy: 'run on a host with a GPU and its driver',
    allowedInCi: true,
  }),
}

/** Requires an external service, such as a package registry. CI may skip the test if the service is unreachable. */
export function outside(reachable: boolean, what: string): Need {
  return need(reachable, { what, remedy: 'run where it can be reached', allowedInCi: true })
}

/** Combines requirements. The first one that is not met is reported. */
export function allOf(...all: Need[]): Need {
  return all.find((one) => one.skip) ?? {}
}

/** Returns the path of Chromium: $CHROMIUM, or the one on the PATH. */
export function chromium(): string | undefined {
  return process.env['CHROMIUM'] ?? onPath('chromium')
}

function need(
  met: boolean | (() => boolean),
  lacking: Omit<Lacking, 'allowedInCi'> & Partial<Lacking>,
): Need {
  if (typeof met === 'boolean' ? met : met()) return {}
  return { skip: true, meta: { lacking: { allowedInCi: false, ...lacking } } }
}

/** Requires these programs on the PATH. */
export function commands(...names: string[]): Need {
  const absent = names.find((name) => !onPath(name))
  return need(absent === undefined, { what: `the command ${absent}`, remedy: setup })
}

function hasElectron(): boolean {
  if (process.env['ELECTRON_OVERRIDE_DIST_PATH'] || process.env['SUBMARINE_TEST_APP']) return true
  return process.platform === 'linux' && process.arch === 'x64' && onPath('micromamba') !== undefined
}

function succeeds(command: string, args: string[]) {
  return spawnSync(command, args, { stdio: 'ignore' }).status === 0
}

function onPath(name: string): string | undefined {
  // Debian installs dockerd and iptables in directories that are only on root's PATH.
  const dirs = [...(process.env['PATH'] ?? '').split(path.delimiter), '/usr/sbin', '/sbin']
  return dirs.map((dir) => path.join(dir, name)).find(isExecutable)
}

function isExecutable(file: string) {
  try {
    accessSync(file, constants.X_OK)
    return true
  } catch {
    return false
  }
}
