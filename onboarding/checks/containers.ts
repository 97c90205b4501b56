import { message, verbatim } from '../../contract/messages/hosts.ts'
import type { Probe } from './check.ts'
import { factsOf } from './facts.ts'

const socket = '/var/run/docker.sock'

/** Queries Docker Engine over its socket, with the Docker CLI or curl. */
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
  evaluate: (output) => {
    const fact = factsOf(output)
    const why = message('docker.why')
    if (fact('version')) return { state: 'ok', what: verbatim(`Docker ${fact('version')}`) }
    if (!fact('installed') && !fact('socket'))
      return {
        state: 'failed',
        what: message('notInstalled'),
        why,
        ...(fact('apt') ? { command: 'apt-get install -y docker.io', fixable: true } : {}),
      }
    const start = fact('systemd') ? 'systemctl enable --now docker' : 'service docker start'
    if (!fact('socket') || /cannot connect/i.test(fact('error')))
      return { state: 'failed', what: message('docker.stopped'), why, command: start, fixable: true }
    return {
      state: 'unknown',
      what: fact('error') ? verbatim(fact('error')) : message('docker.noVersion'),
      why,
    }
  },
}

/** Compares the GPUs on the PCI bus with those that the driver reports. */
export const gpu: Probe = {
  script: `for device in /sys/bus/pci/devices/*; do
      case "$(cat "$device/vendor" "$device/class" 2>/dev/null | tr '\n' ' ')" in
        '0x10de 0x03'*) nvidia=$((nvidia + 1)) ;;
        '0x1002 0x03'* | '0x1002 0x12'*) amd=$((amd + 1)) ;;
      esac
    done
    echo "nvidia=$nvidia"; echo "amd=$amd"
    [ -e /dev/kfd ] && echo kfd=yes
    PATH=$PATH:/usr/lib/wsl/lib
    command -v nvidia-smi >/dev/null && timeout 30 nvidia-smi -L 2>&1 | sed 's/ (UUID.*//; s/^/smi=/'`,
  evaluate: (output) => {
    const fact = factsOf(output)
    const cards = output.split('\n').flatMap((line) => /^smi=GPU \d+: (.*)/.exec(line)?.[1] ?? [])
    const found = (vendor: string) =>
      message('gpu.found', { count: Number(fact(vendor.toLowerCase())), vendor })
    if (cards.length && cards.length < Number(fact('nvidia')))
      return {
        state: 'warn',
        what: verbatim(listed(cards)),
        why: message('gpu.whyFewer', { gpus: found('NVIDIA') }),
      }
    if (cards.length) return { state: 'ok', what: verbatim(listed(cards)) }
    if (fact('nvidia'))
      return {
        state: 'failed',
        what: fact('smi') ? verbatim(fact('smi')) : message('gpu.noDriver', { gpus: found('NVIDIA') }),
        why: message('gpu.why'),
        ...(/mismatch/i.test(fact('smi'))
          ? { command: 'reboot' }
          : fact('smi')
            ? {}
            : { command: 'apt-get install -y nvidia-driver' }),
      }
    if (fact('amd'))
      return fact('kfd')
        ? { state: 'ok', what: found('AMD') }
        : {
            state: 'failed',
            what: message('gpu.noDriver', { gpus: found('AMD') }),
            why: message('gpu.whyAmd'),
            command: 'modprobe amdgpu',
            fixable: true,
          }
    return { state: 'ok', what: message('gpu.none') }
  },
}

/** Lists GPUs grouped by model, for example `4 × NVIDIA L4`. */
function listed(cards: readonly string[]): string {
  const counts = new Map<string, number>()
  for (const card of cards) counts.set(card, (counts.get(card) ?? 0) + 1)
  return [...counts].map(([card, count]) => (count === 1 ? card : `${count} × ${card}`)).join(', ')
}

/** Checks that containers can use NVIDIA GPUs, through the NVIDIA runtime or the Container Device Interface. */
export const toolkit: Probe = {
  script: `grep -qs 0x10de /sys/bus/pci/devices/*/vendor && [ -e /dev/nvidiactl ] && echo nvidia=yes
    [ -x /usr/lib/wsl/lib/nvidia-smi ] && echo nvidia=yes
    command -v nvidia-ctk >/dev/null && echo toolkit=yes
    ls /etc/cdi /var/run/cdi 2>/dev/null | grep -qi nvidia && echo cdi=yes
    timeout 15 docker info --format '{{json .Runtimes}}' 2>/dev/null | grep -q '"nvidia"' && echo runtime=yes
    echo "running=$(timeout 15 docker ps -q 2>/dev/null | wc -l)"
    [ -d /run/systemd/system ] && echo systemd=yes`,
  evaluate: (output) => {
    const fact = factsOf(output)
    if (!fact('nvidia')) return { state: 'ok', what: message('toolkit.notNeeded') }
    if (fact('runtime')) return { state: 'ok', what: message('toolkit.runtime') }
    if (fact('cdi')) return { state: 'ok', what: message('toolkit.cdi') }
    const why = message('toolkit.why')
    if (!fact('toolkit'))
      return {
        state: 'failed',
        what: message('toolkit.missing'),
        why,
        command: 'apt-get install -y nvidia-container-toolkit',
      }
    const restart = fact('systemd') ? 'systemctl restart docker' : 'service docker restart'
    const running = Number(fact('running'))
    return {
      state: 'failed',
      what: message('toolkit.notConfigured'),
      why: running ? message('toolkit.whyRestart', { running }) : why,
      command: `nvidia-ctk runtime configure --runtime=docker && ${restart}`,
      fixable: running === 0,
    }
  },
}
