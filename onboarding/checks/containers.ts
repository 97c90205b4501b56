import { message, verbatim } from '../../contract/messages/hosts.ts'
import type { Finding, Probe } from './check.ts'
import { type Facts, factsOf } from './facts.ts'
import { installFix, isLike, packageScript } from './packages.ts'

/** Compares the GPUs on the PCI bus with those that the driver reports. */
export const gpu: Probe = {
  script: `${packageScript}
    for device in /sys/bus/pci/devices/*; do
      case "$(cat "$device/vendor" "$device/class" 2>/dev/null | tr '\n' ' ')" in
        '0x10de 0x03'*) nvidia=$((nvidia + 1)) ;;
        '0x1002 0x12'*) amd=$((amd + 1)) ;;
        # A Ryzen's integrated graphics and chips that are too old for ROCm need no driver (agent/node/host/detect/pci.ts).
        '0x1002 0x03'*) grep -qs 0x1022 "\${device%.*}".*/vendor || grep -qs 0x515e "$device/device" ||
          readlink "$device/driver" | grep -q '/radeon$' || amd=$((amd + 1)) ;;
      esac
    done
    echo "nvidia=$nvidia"; echo "amd=$amd"
    [ -n "$nvidia" ] && ! command -v nvidia-smi >/dev/null && offers nvidia-smi 'non-free\\( \\|$\\)' && echo nonfree=yes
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
        ...(/mismatch/i.test(fact('smi')) ? { command: 'reboot' } : {}),
        ...(fact('smi') ? {} : driverHint(fact)),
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

/** Only a hint: the right driver depends on the GPU and on Secure Boot, and needs a reboot. */
function driverHint(fact: Facts): Pick<Finding, 'why' | 'command'> {
  const headers = 'linux-headers-$(uname -r)'
  const { command = null } = isLike(fact, 'ubuntu')
    ? installFix(fact, { apt: 'ubuntu-drivers-common' }, 'ubuntu-drivers install')
    : installFix(fact, { apt: fact('nonfree') && `${headers} nvidia-driver nvidia-smi libcuda1` })
  const url = 'https://docs.nvidia.com/datacenter/tesla/driver-installation-guide/'
  return { why: message('gpu.whyNoDriver', { url }), command }
}

/** Lists GPUs grouped by model, for example `4 × NVIDIA L4`. */
function listed(cards: readonly string[]): string {
  const counts = new Map<string, number>()
  for (const card of cards) counts.set(card, (counts.get(card) ?? 0) + 1)
  return [...counts].map(([card, count]) => (count === 1 ? card : `${count} × ${card}`)).join(', ')
}

/** Checks that containers can use NVIDIA GPUs, in any of Docker's three ways. The agent later tries them for real. */
export const toolkit: Probe = {
  script: `${packageScript}
    grep -qs 0x10de /sys/bus/pci/devices/*/vendor && [ -e /dev/nvidiactl ] && echo nvidia=yes
    [ -x /usr/lib/wsl/lib/nvidia-smi ] && echo nvidia=yes
    command -v nvidia-ctk >/dev/null && echo toolkit=yes
    [ -e /dev/nvidiactl ] && ! command -v nvidia-ctk >/dev/null &&
      offers nvidia-container-toolkit 'libnvidia-container/stable\\|compute/cuda' && echo offered=yes
    ls /etc/cdi /var/run/cdi 2>/dev/null | grep -qi nvidia && echo cdi=yes
    timeout 15 docker info --format '{{.CDISpecDirs}}' 2>/dev/null | grep -q /etc/cdi && echo cdi_enabled=yes
    # Docker looks for the hook when it starts.
    hook=$(command -v nvidia-container-runtime-hook) && command -v nvidia-container-cli >/dev/null &&
      [ "$(stat -Lc %Z "$hook")" -le "$(stat -c %Y /var/run/docker.pid)" ] 2>/dev/null && echo hook=yes
    timeout 15 docker info --format '{{json .Runtimes}}' 2>/dev/null | grep -q '"nvidia"' && echo runtime=yes
    echo "running=$(timeout 15 docker ps -q 2>/dev/null | wc -l)"
    [ -d /run/systemd/system ] && echo systemd=yes`,
  evaluate: (output) => {
    const fact = factsOf(output)
    if (!fact('nvidia')) return { state: 'ok', what: message('toolkit.notNeeded') }
    if (fact('runtime')) return { state: 'ok', what: message('toolkit.runtime') }
    if (fact('cdi') && fact('cdi_enabled')) return { state: 'ok', what: message('toolkit.cdi') }
    if (fact('hook')) return { state: 'ok', what: verbatim('docker run --gpus') }
    const why = message('toolkit.why')
    if (!fact('toolkit')) return missingToolkit(fact)
    const restart = fact('systemd') ? 'systemctl restart docker' : 'service docker restart'
    const running = Number(fact('running'))
    const what = message('toolkit.notConfigured')
    // A specification needs no restart, but the runtime does not go stale.
    if (running && fact('cdi_enabled'))
      return {
        state: 'failed',
        what,
        why,
        command: 'nvidia-ctk cdi generate --output=/etc/cdi/nvidia.yaml',
        fixable: true,
      }
    return {
      state: 'failed',
      what,
      why: running ? message('toolkit.whyRestart', { running }) : why,
      command: `nvidia-ctk runtime configure --runtime=docker && ${restart}`,
      fixable: running === 0,
    }
  },
}

/** Most distributions have the toolkit only once the admin has added NVIDIA's repository. */
function missingToolkit(fact: Facts): Finding {
  const name = fact('offered') && 'nvidia-container-toolkit'
  const fix = installFix(fact, { apt: name, dnf: name })
  const url = 'https://docs.nvidia.com/datacenter/cloud-native/container-toolkit/latest/install-guide.html'
  const why = fix.command ? message('toolkit.why') : message('toolkit.whyNoPackage', { url })
  return { state: 'failed', what: message('toolkit.missing'), why, ...fix }
}
