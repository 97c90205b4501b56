import type { Probe } from './check.ts'
import { factsOf, size } from './facts.ts'

const gib = 1024 ** 3

/** Node's own binary wants this C library, and that of C++. */
export const system: Probe = {
  script: `
    . /etc/os-release 2>/dev/null
    echo "name=\${PRETTY_NAME:-$(uname -s)}"
    echo "kernel=$(uname -s) $(uname -r)"
    echo "libc=$(getconf GNU_LIBC_VERSION 2>/dev/null)"
    ldconfig -p 2>/dev/null | grep -q 'libstdc++.so.6' && echo cpp=yes
    command -v apt-get >/dev/null && echo apt=yes
    for tool in tar gzip sha256sum base64 awk; do command -v $tool >/dev/null || echo "missing=$tool"; done`,
  judge: (said) => {
    const fact = factsOf(said)
    const what = `${fact('name')}, ${fact('kernel')}`
    const [major = 0, minor = 0] = (/glibc (\d+)\.(\d+)/.exec(fact('libc')) ?? []).slice(1).map(Number)
    if (!fact('kernel').startsWith('Linux'))
      return { state: 'failed', what, why: 'Agents run on Linux alone.' }
    if (major < 2 || (major === 2 && minor < 28))
      return {
        state: 'failed',
        what: `${what}, ${fact('libc') || 'no GNU C library'}`,
        why: 'The agent needs the GNU C library 2.28 or newer: Debian 10, Ubuntu 18.10, RHEL 8 or later.',
      }
    if (!fact('cpp'))
      return {
        state: 'failed',
        what: `${what}, no libstdc++`,
        why: 'The agent cannot start without it.',
        ...(fact('apt') ? { command: 'apt-get install -y libstdc++6', fixable: true } : {}),
      }
    const missing = fact('missing')
    if (missing)
      return {
        state: 'failed',
        what: `${what}, no ${missing}`,
        why: 'The agent cannot be unpacked without it.',
      }
    return { state: 'ok', what }
  },
}

const platforms: Readonly<Record<string, string>> = {
  x86_64: 'linux-x64',
  amd64: 'linux-x64',
  aarch64: 'linux-arm64',
  arm64: 'linux-arm64',
}

/** The name that a bundle for this machine bears; undefined where there is none. */
export const platformOf = (machine: string): string | undefined => platforms[machine.trim()]

export const architecture: Probe = {
  script: 'uname -m',
  judge: (said, { platforms: available }) => {
    const what = said.trim()
    const platform = platformOf(what)
    if (platform === undefined)
      return { state: 'failed', what, why: 'There are agents for x86_64 and aarch64 alone.' }
    if (available && !available.includes(platform))
      return { state: 'failed', what, why: `No agent for ${platform} is at hand: give its bundle.` }
    return { state: 'ok', what }
  },
}

export const cpu: Probe = {
  script: `echo "cores=$(nproc)"; sed -n 's/^model name[^:]*: */model=/p' /proc/cpuinfo | head -n 1`,
  judge: (said) => {
    const fact = factsOf(said)
    const cores = Number(fact('cores'))
    const what = `${cores} ${cores === 1 ? 'core' : 'cores'}${fact('model') ? `, ${fact('model')}` : ''}`
    return cores > 1
      ? { state: 'ok', what }
      : { state: 'warn', what, why: 'Half a core is kept for the agent: little is left for work.' }
  },
}

export const memory: Probe = {
  script: `awk '$1 == "MemTotal:" { print "total=" $2 * 1024 }' /proc/meminfo`,
  judge: (said) => {
    const total = Number(factsOf(said)('total'))
    if (total < gib / 2)
      return { state: 'failed', what: size(total), why: 'The agent alone takes about 150 MiB.' }
    if (total < 3 * gib)
      return {
        state: 'warn',
        what: size(total),
        why: '2 GiB are kept for the system: little is left for work.',
      }
    return { state: 'ok', what: size(total) }
  },
}

/** Where the agent's data, its programs and, for a moment, the bundle go. */
export const disk: Probe = {
  script: `for folder in /var/lib /usr/lib /var/tmp; do
      df -Pk $folder | awk -v folder=$folder 'NR == 2 { print folder "=" $4 * 1024 " " $6 }'
    done`,
  judge: (said) => {
    const fact = factsOf(said)
    const needs = { '/var/lib': 2 * gib, '/usr/lib': gib / 2, '/var/tmp': gib / 2 }
    const free = (folder: string) => Number(fact(folder).split(' ')[0])
    const what = `${size(free('/var/lib'))} free for data`
    for (const [folder, needed] of Object.entries(needs))
      if (free(folder) < needed)
        return {
          state: 'failed',
          what: `${size(free(folder))} free in ${folder}`,
          why: `At least ${size(needed)} must be free there: an agent whose disk is nearly full takes no work.`,
          command: `du -xh --max-depth=3 '${fact(folder).split(' ')[1] ?? '/'}' | sort -h | tail -n 20`,
        }
    return free('/var/lib') < 20 * gib
      ? { state: 'warn', what, why: 'Container images often have 10 GiB and more.' }
      : { state: 'ok', what }
  },
}

/** Tasks write below the data directory's `tasks` and Docker's root. A path that does not exist yet is on its parent's disk. */
export const storage: Probe = {
  script: `device() { at=$1; while [ ! -e "$at" ]; do at=$(dirname "$at"); done; stat -Lc %d "$at"; }
    echo "state=$(device /var/lib/submarine)"
    echo "tasks=$(device /var/lib/submarine/tasks)"
    root=$(timeout 10 docker info --format '{{.DockerRootDir}}' 2>/dev/null)
    echo "docker=$(device "\${root:-/var/lib/docker}")"`,
  judge: (said) => {
    const fact = factsOf(said)
    if (![fact('tasks'), fact('docker')].includes(fact('state')))
      return { state: 'ok', what: 'on a file system that tasks do not write to' }
    return {
      state: 'warn',
      what: 'on the same file system as the files of tasks',
      why: 'Recommended: put /var/lib/submarine on a file system of its own, so that a task that fills the disk cannot interrupt the agent. See "Disk space" in the operations guide.',
    }
  },
}

/** Certificates are made valid from an hour back: a clock further behind than that keeps a host out. */
export const clock: Probe = {
  script: `echo "now=$(date +%s.%N)"; [ "$(timedatectl show -p CanNTP --value 2>/dev/null)" = yes ] && echo ntp=yes`,
  judge: (said, _wanted, { asked, answered }) => {
    const fact = factsOf(said)
    const now = Number(fact('now')) * 1000
    // It was read at some time between question and answer.
    const off = now < asked ? now - asked : now > answered ? now - answered : 0
    const seconds = Math.abs(off) / 1000
    const text = seconds >= 90 ? `${Math.round(seconds / 60)} min` : `${seconds.toFixed(1)} s`
    if (seconds < 5)
      return { state: 'ok', what: seconds < 0.1 ? 'as here' : `${text} ${off < 0 ? 'behind' : 'ahead'}` }
    return {
      state: seconds < 1800 ? 'warn' : 'failed',
      what: `${text} ${off < 0 ? 'behind' : 'ahead of'} this computer`,
      why: 'Hosts whose clocks differ refuse each other, and their logs tell wrong times.',
      ...(fact('ntp')
        ? { command: 'timedatectl set-ntp true', fixable: true }
        : { command: `date -u -s '${new Date(answered).toISOString()}'` }),
    }
  },
}
