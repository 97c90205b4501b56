import {
  defaultRanges,
  freeSubnet,
  hostNetworkFiles,
  overlaps,
  parseHostNetwork,
} from '../../contract/cluster/subnets.ts'
import { message, verbatim } from '../../contract/messages/hosts.ts'
import type { Finding, Probe } from './check.ts'
import { daemonEdit, daemonScript, daemonSettings } from './daemon-json.ts'
import { type Facts, factsOf } from './facts.ts'
import { installFix, isLike, packageScript } from './packages.ts'

const socket = '/var/run/docker.sock'

/** Queries Docker Engine over its socket, with the Docker CLI or curl. */
export const docker: Probe = {
  script: `${packageScript}
    if command -v dockerd >/dev/null; then echo installed=yes
    elif [ -e /snap/bin/docker ]; then echo snap=yes
    elif docker --version 2>/dev/null | grep -qi podman; then echo podman=yes
    else offers docker-ce 'docker[.-]c[oe]' && echo upstream=yes; fi
    dpkg-query --show --showformat '\${db:Status-Status} partial=\${Package}\\n' docker.io docker-ce 2>/dev/null |
      sed -n 's/^\\(half-[a-z]*\\|unpacked\\) //p'
    [ -S ${socket} ] && echo socket=yes
    if command -v docker >/dev/null; then
      timeout 15 docker -H unix://${socket} version --format 'version={{.Server.Version}}' 2>&1 | sed 's/^\\([^v]\\)/error=\\1/'
    elif command -v curl >/dev/null; then
      curl -sS -m 15 --unix-socket ${socket} http://docker/version 2>&1 | sed -n 's/.*"Version":"\\([^"]*\\)".*/version=\\1/p'
    fi
    [ "$(getenforce 2>/dev/null)" = Enforcing ] &&
      timeout 15 docker info --format '{{.SecurityOptions}}' 2>/dev/null | grep -q selinux && echo labels=yes
    [ -d /run/systemd/system ] && echo systemd=yes
    ${daemonScript}
    [ -n "$options" ] || [ -e /sys/class/net/docker0 ] || cat ${hostNetworkFiles.join(' ')} 2>/dev/null`,
  evaluate: (output, { nodes = [] }) => {
    const fact = factsOf(output)
    const why = message('docker.why')
    if (fact('snap') || fact('podman')) return otherEngine(fact)
    const what = verbatim(`Docker ${fact('version')}`)
    if (fact('labels')) return { state: 'failed', what, why: message('docker.whySelinux') }
    if (fact('version')) return { state: 'ok', what }
    const start = fact('systemd') ? 'systemctl enable --now docker' : 'service docker start'
    if (fact('partial') || (!fact('installed') && !fact('socket')))
      return withSafeBridge(missing(fact, start), output, nodes)
    if (!fact('socket') || /(cannot|failed to) connect/i.test(fact('error')))
      return withSafeBridge(
        { state: 'failed', what: message('docker.stopped'), why, command: start, fixable: true },
        output,
        nodes,
      )
    return {
      state: 'unknown',
      what: fact('error') ? verbatim(fact('error')) : message('docker.noVersion'),
      why,
    }
  },
}

/**
 * Docker's first start takes 172.17.0.0/16, which could end the admin's SSH connection. The fix then sets another subnet
 * first. That setting stays after an uninstall, as Docker does.
 */
function withSafeBridge(finding: Finding, output: string, nodes: readonly string[]): Finding {
  const fact = factsOf(output)
  const { routes, resolvers, peers, clients } = parseHostNetwork(output)
  const used = [...routes.map(({ subnet }) => subnet), ...resolvers, ...peers, ...nodes]
  const settings = daemonSettings(fact)
  const isChosen = ['bip', 'bridge', 'default-address-pools'].some((name) => settings?.[name])
  if (!finding.command || isChosen || !used.some((one) => overlaps(one, '172.17.0.0/16'))) return finding
  const subnet = settings && freeSubnet(defaultRanges, { used, clients })
  if (!subnet) return { state: 'failed', what: finding.what, why: message('docker.whyBridge') }
  const { add } = daemonEdit(fact, 'bip', subnet.replace('.0/', '.1/'))
  return { ...finding, command: `${add} && { ${finding.command}; }` }
}

/** Removing either one would delete containers, or break the scripts that use it, so the admin must decide. */
const otherEngine = (fact: Facts): Finding => ({
  state: 'failed',
  what: verbatim(fact('snap') ? 'Docker (snap)' : 'Podman (podman-docker)'),
  why: message(fact('snap') ? 'docker.whySnap' : 'docker.whyPodman'),
  command: fact('snap')
    ? 'snap remove docker'
    : `${fact('manager') === 'apt' ? 'apt-get' : 'dnf'} remove podman-docker`,
})

function missing(fact: Facts, start: string): Finding {
  const fix = installFix(fact, dockerPackages(fact), start)
  const page = isLike(fact, 'rhel') ? 'rhel/' : ''
  const url = `https://docs.docker.com/engine/install/${page}`
  return {
    state: 'failed',
    what: message(fact('partial') ? 'docker.partial' : 'notInstalled'),
    why: fix.command ? message('docker.why') : message('docker.whyNoPackage', { url }),
    ...fix,
  }
}

/** Prefers Docker's own repository if the admin has added it. Red Hat's distributions have no Docker without it. */
function dockerPackages(fact: Facts): { apt: string; dnf: string | undefined } {
  if (fact('partial') ? fact('partial') === 'docker-ce' : fact('upstream'))
    return { apt: 'docker-ce', dnf: 'docker-ce' }
  const [id = ''] = fact('distribution').split(' ')
  // Debian 13 only recommends the client. Debian's testing and unstable have no release number.
  const hasCliPackage = id === 'debian' && Number(fact('release') || Infinity) >= 13
  return {
    // Without AppArmor's parser, Docker cannot start a container on a kernel that has AppArmor.
    apt: hasCliPackage ? 'docker.io docker-cli apparmor' : 'docker.io apparmor',
    dnf: { fedora: 'moby-engine', amzn: 'docker' }[id],
  }
}
