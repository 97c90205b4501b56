// Installs the Debian packages and the uv that tests need.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { findNode } from '../../cli/pinned-node.js'

/** The packages of a desktop for the test Electron (test/e2e/desktop/display.ts). */
export const desktopPackages = [
  ...['chromium', 'libgtk-3-0', 'libnotify4', 'libsecret-1-0'], // Electron's libraries
  ...['xvfb', 'openbox', 'dbus', 'gnome-keyring', 'dunst'],
  ...['xdotool', 'x11-utils', 'xclip', 'imagemagick'], // keys, windows, the clipboard and screenshots
]

/** The packages of the system tier. Each interop suite lists its own in suite.json. */
export const systemPackages = [
  ...['docker.io', 'iptables'], // private Docker Engines (test/docker/engine.ts)
  ...['bzip2', 'xz-utils', 'zstd'], // compressed image archives
  ...['iproute2', 'util-linux', 'procps'], // hosts in network namespaces (test/docker/lan.ts)
  ...['debootstrap', 'openssh-client'], // bare hosts with an SSH server (test/onboarding)
  ...['chromium', 'libnss3-tools'], // the browser and its certificate store
  ...desktopPackages,
  'fonts-wqy-microhei', // Chinese text at its real width
  ...['python3', 'python3-venv'], // the demo experiment and the test images
  ...['git', 'ca-certificates', 'openssl', 'curl'],
  ...['tmux', 'e2fsprogs'], // a real terminal, and small disks for tasks to fill (test/isolation)
  'rsync', // moves a store directory
  'docker-registry', // a private registry with a password (test/docker/images.test.ts)
  ...['strace', 'libfaketime'], // disk errors and clock jumps (test/chaos)
  ...['krb5-kdc', 'krb5-admin-server', 'krb5-user'], // Kerberos tickets in containers (test/docker/agent.test.ts)
]

/** Returns whether to install packages: with --setup, and always in CI. */
export const wantsSetup = (args) => args.includes('--setup') || process.env.CI === 'true'

/**
 * Installs the missing packages, which needs root on Debian. Elsewhere it throws if `required` is set, and otherwise
 * prints a notice: tests that miss a program are then skipped and named.
 */
export function installPackages(packages, required) {
  if (packages.length === 0) return
  if (!isDebian() || process.getuid() !== 0) {
    const message = `Only root on Debian can install packages automatically. The tests use: ${packages.join(' ')}`
    if (required) throw new Error(message)
    return console.log(message)
  }
  const script = fileURLToPath(new URL('debian.sh', import.meta.url))
  const { status, error } = spawnSync('bash', [script, ...new Set(packages)], { stdio: 'inherit' })
  if (status !== 0) throw new Error(`Installing Debian packages failed${error ? `: ${error.message}` : ''}.`)
}

/**
 * A version manager's `python3` reads `.python-version` only inside the project. This puts that Python on the PATH, so
 * that agents and images get the version of the tests' virtual environments.
 */
export function pinPython() {
  const ask = (cwd) =>
    spawnSync('python3', ['-c', 'import os, sys; print(os.path.realpath(sys.executable))'], {
      cwd,
      encoding: 'utf8',
    }).stdout?.trim()
  const inside = ask(fileURLToPath(new URL('.', import.meta.url)))
  // The base image has no symlinks to directories, so a virtual environment must not go through one.
  if (inside && inside !== ask('/'))
    process.env.PATH = path.dirname(inside) + path.delimiter + process.env.PATH
}

/** Provides uv to agents that run from source. A failure is only printed, because most tests build no kernel. */
export function installUv() {
  const script = fileURLToPath(new URL('../../resources/agent-package/uv.ts', import.meta.url))
  spawnSync(findNode(), [script], { stdio: 'inherit' })
}

function isDebian() {
  return existsSync('/etc/os-release') && /^ID="?debian"?$/m.test(readFileSync('/etc/os-release', 'utf8'))
}
