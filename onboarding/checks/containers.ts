import type { Probe } from './check.ts'
import { factsOf } from './facts.ts'

const socket = '/var/run/docker.sock'

/** Asked over its socket, by whatever the host has for that. */
export const docker: Probe = {
  script: `
    command -v dockerd >/dev/null && echo installed=yes
    [ -S ${socket} ] && echo socket=yes
    if command -v docker >/dev/null; then
      timeout 15 docker -H unix://${socket} version --format 'version={{.Server.Version}}' 2>&1 | sed 's/^\\([^v]\\)/error=\\1/'
    elif command -v curl >/dev/null; then
      curl -sS -m 15 --unix-socket ${socket} http://docker/version 2>&1 | sed -n 's/.*"Version":"\\([^"]*\\)".*/version=\\1/p'
    fi
    [ -d /run/systemd/system ] && echo systemd=yes
    apt-cache policy docker.io 2>/dev/null | grep -q 'Candidate: [^(]' && echo apt=yes`,
  judge: (said) => {
    const fact = factsOf(said)
    const why = 'Work runs in containers: without an engine this host would take none.'
    if (fact('version')) return { state: 'ok', what: `Docker ${fact('version')}` }
    if (!fact('installed') && !fact('socket'))
      return {
        state: 'failed',
        what: 'not installed',
        why,
        ...(fact('apt') ? { command: 'apt-get install -y docker.io', fixable: true } : {}),
      }
    const start = fact('systemd') ? 'systemctl enable --now docker' : 'service docker start'
    if (!fact('socket') || /cannot connect/i.test(fact('error')))
      return { state: 'failed', what: 'installed, but not running', why, command: start, fixable: true }
    return { state: 'unknown', what: fact('error') || 'it does not say its version', why }
  },
}

/** Cards on the bus, by maker, beside what the driver's tool says. */
export const gpu: Probe = {
  script: `for device in /sys/bus/pci/devices/*; do
      case "$(cat "$device/vendor" "$device/class" 2>/dev/null | tr '\n' ' ')" in
        '0x10de 0x03'*) nvidia=$((nvidia + 1)) ;;
        '0x1002 0x03'* | '0x1002 0x12'*) amd=$((amd + 1)) ;;
      esac
    done
    echo "nvidia=$nvidia"; echo "amd=$amd"
    [ -e /dev/kfd ] && echo kfd=yes
    command -v nvidia-smi >/dev/null && timeout 30 nvidia-smi -L 2>&1 | sed 's/ (UUID.*//; s/^/smi=/'`,
  judge: (said) => {
    const fact = factsOf(said)
    const cards = said.split('\n').flatMap((line) => /^smi=GPU \d+: (.*)/.exec(line)?.[1] ?? [])
    if (cards.length) return { state: 'ok', what: listed(cards) }
    if (fact('nvidia'))
      return {
        state: 'failed',
        what: fact('smi') || `${fact('nvidia')} NVIDIA cards, but no driver`,
        why: 'No work could use them.',
        ...(/mismatch/i.test(fact('smi'))
          ? { command: 'reboot' }
          : fact('smi')
            ? {}
            : { command: 'apt-get install -y nvidia-driver' }),
      }
    if (fact('amd'))
      return fact('kfd')
        ? { state: 'ok', what: `${fact('amd')} AMD cards` }
        : {
            state: 'failed',
            what: `${fact('amd')} AMD cards, but no /dev/kfd`,
            why: 'No work could use them: load the driver amdgpu.',
            command: 'modprobe amdgpu',
            fixable: true,
          }
    return { state: 'ok', what: 'no GPU in this host' }
  },
}

/** Several of one kind are counted: `4 × NVIDIA L4`. */
function listed(cards: readonly string[]): string {
  const counts = new Map<string, number>()
  for (const card of cards) counts.set(card, (counts.get(card) ?? 0) + 1)
  return [...counts].map(([card, count]) => (count === 1 ? card : `${count} × ${card}`)).join(', ')
}

/** How containers get NVIDIA's cards: by a runtime that Docker knows, or by the Container Device Interface. */
export const toolkit: Probe = {
  script: `grep -qs 0x10de /sys/bus/pci/devices/*/vendor && [ -e /dev/nvidiactl ] && echo nvidia=yes
    command -v nvidia-ctk >/dev/null && echo toolkit=yes
    ls /etc/cdi /var/run/cdi 2>/dev/null | grep -qi nvidia && echo cdi=yes
    timeout 15 docker info --format '{{json .Runtimes}}' 2>/dev/null | grep -q '"nvidia"' && echo runtime=yes
    echo "running=$(timeout 15 docker ps -q 2>/dev/null | wc -l)"
    [ -d /run/systemd/system ] && echo systemd=yes`,
  judge: (said) => {
    const fact = factsOf(said)
    if (!fact('nvidia')) return { state: 'ok', what: 'no NVIDIA driver: nothing to set up' }
    if (fact('runtime')) return { state: 'ok', what: 'by the runtime of NVIDIA' }
    if (fact('cdi')) return { state: 'ok', what: 'by the Container Device Interface' }
    const why = 'Containers would see no GPU.'
    if (!fact('toolkit'))
      return {
        state: 'failed',
        what: 'the NVIDIA Container Toolkit is not installed',
        why,
        command: 'apt-get install -y nvidia-container-toolkit',
      }
    const restart = fact('systemd') ? 'systemctl restart docker' : 'service docker restart'
    const running = Number(fact('running'))
    return {
      state: 'failed',
      what: 'the NVIDIA Container Toolkit is installed, but Docker does not know it',
      why: running
        ? `${why} Docker must start again for it, which ends ${running} containers that run now.`
        : why,
      command: `nvidia-ctk runtime configure --runtime=docker && ${restart}`,
      fixable: running === 0,
    }
  },
}
