import { message, verbatim } from '../../contract/messages/hosts.ts'
import type { Probe } from './check.ts'
import { factsOf, size } from './facts.ts'
import { installFix, packageScript } from './packages.ts'

const gib = 1024 ** 3

/** Checks for the libraries that the bundled Node.js needs, and for the tools that unpack the bundle. */
export const system: Probe = {
  script: `${packageScript}
    echo "name=\${PRETTY_NAME:-$(uname -s)}"
    echo "kernel=$(uname -s) $(uname -r)"
    echo "libc=$(getconf GNU_LIBC_VERSION 2>/dev/null)"
    ldconfig -p 2>/dev/null | grep -q 'libstdc++.so.6' && echo cpp=yes
    for tool in tar gzip sha256sum base64 awk; do command -v $tool >/dev/null || echo "missing=$tool"; done`,
  evaluate: (output) => {
    const fact = factsOf(output)
    const system = `${fact('name')}, ${fact('kernel')}`
    const what = verbatim(system)
    const lacks = (name: string) => ({
      what: message('system.missing', { system, name }),
      why: message('system.requires', { name }),
    })
    const [major = 0, minor = 0] = (/glibc (\d+)\.(\d+)/.exec(fact('libc')) ?? []).slice(1).map(Number)
    if (!fact('kernel').startsWith('Linux'))
      return { state: 'failed', what, why: message('system.linuxOnly') }
    if (major < 2 || (major === 2 && minor < 28))
      return {
        state: 'failed',
        what: fact('libc') ? verbatim(`${system}, ${fact('libc')}`) : lacks('glibc').what,
        why: message('system.glibc'),
      }
    if (!fact('cpp'))
      return {
        state: 'failed',
        ...lacks('libstdc++'),
        ...installFix(fact, { apt: 'libstdc++6', dnf: 'libstdc++' }),
      }
    const tool = fact('missing')
    if (!tool) return { state: 'ok', what }
    const name = { sha256sum: 'coreutils', base64: 'coreutils', awk: 'gawk' }[tool] ?? tool
    return { state: 'failed', ...lacks(tool), ...installFix(fact, { apt: name, dnf: name }) }
  },
}

const platforms: Readonly<Record<string, string>> = {
  x86_64: 'linux-x64',
  amd64: 'linux-x64',
  aarch64: 'linux-arm64',
  arm64: 'linux-arm64',
}

/** Maps the output of `uname -m` to a bundle's platform. Returns undefined for an unsupported architecture. */
export const platformOf = (machine: string): string | undefined => platforms[machine.trim()]

export const architecture: Probe = {
  script: 'uname -m',
  evaluate: (output, { platforms: available }) => {
    const what = verbatim(output.trim())
    const platform = platformOf(output)
    if (platform === undefined) return { state: 'failed', what, why: message('architecture.unsupported') }
    if (available && !available.includes(platform))
      return { state: 'failed', what, why: message('bundle.missing', { platform }) }
    return { state: 'ok', what }
  },
}

export const cpu: Probe = {
  script: `echo "cores=$(nproc)"; sed -n 's/^model name[^:]*: */model=/p' /proc/cpuinfo | head -n 1`,
  evaluate: (output) => {
    const fact = factsOf(output)
    const count = Number(fact('cores'))
    const what = message('cpu.count', { count, model: fact('model') })
    return count > 1 ? { state: 'ok', what } : { state: 'warn', what, why: message('cpu.low') }
  },
}

export const memory: Probe = {
  script: `awk '$1 == "MemTotal:" { print "total=" $2 * 1024 }' /proc/meminfo`,
  evaluate: (output, { tieBreaker }) => {
    const total = Number(factsOf(output)('total'))
    const what = verbatim(size(total))
    if (total < gib / 2) return { state: 'failed', what, why: message('memory.insufficient') }
    return total < 3 * gib && !tieBreaker
      ? { state: 'warn', what, why: message('memory.low') }
      : { state: 'ok', what }
  },
}

/** Checks the free space for the agent's data, its programs and the uploaded bundle. */
export const disk: Probe = {
  script: `for dir in /var/lib /usr/lib /var/tmp; do
      df -Pk $dir | awk -v dir=$dir 'NR == 2 { print dir "=" $4 * 1024 " " $6 }'
    done`,
  evaluate: (output, { tieBreaker }) => {
    const fact = factsOf(output)
    const needs = { '/var/lib': 2 * gib, '/usr/lib': gib / 2, '/var/tmp': gib / 2 }
    const free = (directory: string) => Number(fact(directory).split(' ')[0])
    const freeIn = (path: string) => message('disk.free', { size: size(free(path)), path })
    const what = freeIn('/var/lib')
    for (const [directory, needed] of Object.entries(needs))
      if (free(directory) < needed)
        return {
          state: 'failed',
          what: freeIn(directory),
          why: message('disk.insufficient', { size: size(needed) }),
          command: `du -xh --max-depth=3 '${fact(directory).split(' ')[1] ?? '/'}' | sort -h | tail -n 20`,
        }
    return free('/var/lib') < 20 * gib && !tieBreaker
      ? { state: 'warn', what, why: message('disk.low') }
      : { state: 'ok', what }
  },
}

/** Checks the clock. Certificates are backdated by one hour, so a host that is further behind cannot join. */
export const clock: Probe = {
  script: `echo "now=$(date +%s.%N)"; [ "$(timedatectl show -p CanNTP --value 2>/dev/null)" = yes ] && echo ntp=yes`,
  evaluate: (output, _wanted, { asked, answered }) => {
    const fact = factsOf(output)
    const now = Number(fact('now')) * 1000
    // The host read its clock at some point during the round trip.
    const off = now < asked ? now - asked : now > answered ? now - answered : 0
    const seconds = Math.abs(off) / 1000
    const offset = seconds >= 90 ? `${Math.round(seconds / 60)} min` : `${seconds.toFixed(1)} s`
    const what = seconds < 0.1 ? message('clock.inSync') : message('clock.offset', { offset, ahead: off > 0 })
    if (seconds < 5) return { state: 'ok', what }
    return {
      state: seconds < 1800 ? 'warn' : 'failed',
      what,
      why: message('clock.why'),
      ...(fact('ntp')
        ? { command: 'timedatectl set-ntp true', fixable: true }
        : { command: `date -u -s '${new Date(answered).toISOString()}'` }),
    }
  },
}
