// Warns of what would end or fail jobs later: a restart of Docker, a full image disk, or an update of the GPU driver.
import { driverUpdatesScript, driverUpdatesWarning } from '../../contract/cluster/driver-updates.ts'
import { minImageBytes } from '../../contract/cluster/doctor-results.ts'
import { message } from '../../contract/messages/hosts.ts'
import { quoted } from '../install/on-host.ts'
import type { Finding, Probe } from './check.ts'
import { daemonEdit, daemonScript, daemonSettings, engineInfo } from './daemon-json.ts'
import { type Facts, factsOf, size } from './facts.ts'

/** `systemctl reload docker` sends the same signal. */
const reload = 'kill -HUP "$(cat /var/run/docker.pid)"'
const isRestoring = `${engineInfo} | grep -q '"LiveRestoreEnabled":true'`
const docker = 'timeout 15 docker -H unix:///var/run/docker.sock'
const usesHostGateway = `${docker} ps -aq 2>/dev/null | xargs -r ${docker} inspect -f '{{.HostConfig.ExtraHosts}}' | grep -q host-gateway`
/** A reload makes these versions forget `host-gateway`, and 29 also `dns`, until their next restart (moby#52060). */
const hasFaultyReload = (fact: Facts) => /^(28\.|29\.[012]\.)/.test(fact('ServerVersion'))

/** Checks that containers survive a restart of Docker, which each of its upgrades causes. */
export const restore: Probe = {
  script: `${daemonScript}
    ${engineInfo} | grep -Eo '"(LiveRestoreEnabled|LocalNodeState|ServerVersion)":"?[[:alnum:].]+' | tr -d '"' | tr : =
    if ${usesHostGateway}; then echo gateway=used; fi`,
  evaluate: (output) => {
    const fact = factsOf(output)
    if (fact('LiveRestoreEnabled') === 'true') return { state: 'ok', what: message('restore.on') }
    if (!fact('LocalNodeState')) return { state: 'unknown', what: message('restore.noEngine') }
    const off = (cause: Parameters<typeof explain>[0], fix?: Partial<Finding>): Finding => ({
      state: 'warn',
      what: message('restore.off'),
      why: explain(cause, fact('file')),
      ...fix,
    })
    // With the setting, Docker would not start again in the first two cases.
    if (fact('LocalNodeState') !== 'inactive') return off('swarm')
    if (/ --live-restore\b/.test(fact('options'))) return off('flag')
    if (!fact('options')) return off('noProcess')
    const settings = daemonSettings(fact)
    if (!settings) return off('invalid')
    if ('live-restore' in settings && settings['live-restore'] !== true) return off('refused')
    const hasOwnDns = 'dns' in settings || / --dns[= ]/.test(fact('options'))
    const needsLostSetting = !!fact('gateway') || (hasOwnDns && fact('ServerVersion').startsWith('29'))
    if (hasFaultyReload(fact) && needsLostSetting) return off('faultyReload')
    // These versions lose `host-gateway` when they restart with running containers.
    if (fact('gateway') && parseInt(fact('ServerVersion')) < 25) return off('oldGateway')
    if (settings['live-restore']) return off('notLoaded', { command: reload, fixable: true })
    return off(hasFaultyReload(fact) ? 'unsetFaulty' : 'unset', enabling(fact))
  },
}

const explain = (
  cause:
    | 'swarm'
    | 'flag'
    | 'noProcess'
    | 'invalid'
    | 'notLoaded'
    | 'refused'
    | 'unset'
    | 'unsetFaulty'
    | 'faultyReload'
    | 'oldGateway',
  file: string,
) => message('restore.why', { cause: message(`restore.${cause}`, { file }) })

/** A reload ignores a setting that was removed, so the undo first loads `false`. It leaves an admin's own `false` alone. */
function enabling(fact: Facts): Partial<Finding> {
  const { add, remove, sed } = daemonEdit(fact, 'live-restore', true)
  const undo = `if grep -Eqs '"live-restore"\\s*:\\s*true' ${quoted(fact('file'))}; then
  ${sed('s/("live-restore"\\s*:\\s*)true/\\1false/')}
  ${isRestoring} && ${hasFaultyReload(fact) ? `! ${usesHostGateway} && ` : ''}${reload} && for _ in $(seq 50); do ${isRestoring} || break; sleep 0.2; done
  ${remove}
fi`
  return { command: `${add} && ${reload}`, undo, fixable: true }
}

/** Checks the free space for images. With the containerd image store, Docker's `data-root` does not move them. */
export const images: Probe = {
  script: `info=$(${engineInfo})
    field() { echo "$info" | grep -o "$1\\":\\"[^\\"]*" | head -n 1 | sed 's/.*"//'; }
    at=$(field '"DockerRootDir')
    [ -n "$at" ] || exit 0
    if echo "$info" | grep -q io.containerd.snapshotter; then
      echo containerd=yes
      socket=$(field '"Containerd":{"Address')
      at=$(timeout 15 ctr -a "\${socket:-/run/containerd/containerd.sock}" plugins ls -d "id==$(field '"Driver')" 2>/dev/null |
        sed -n 's/^[[:space:]]*root[[:space:]]*//p' | head -n 1)
    fi
    echo "path=\${at:=/var/lib/containerd}"
    df -Pk "$at" | awk 'NR == 2 { print "kib=" $4 }'`,
  evaluate: (output) => {
    const fact = factsOf(output)
    if (!fact('path')) return { state: 'unknown', what: message('restore.noEngine') }
    if (!fact('kib')) return { state: 'unknown', what: message('storage.missing', { path: fact('path') }) }
    const free = Number(fact('kib')) * 1024
    const what = message('disk.free', { size: size(free), path: fact('path') })
    if (free >= minImageBytes) return { state: 'ok', what }
    return { state: 'warn', what, why: message('upkeep.image_space', { containerd: !!fact('containerd') }) }
  },
}

export const updates: Probe = {
  script: driverUpdatesScript,
  evaluate: (output) => {
    const warning = driverUpdatesWarning(output)
    if (!warning) return { state: 'ok', what: message('updates.none') }
    return { state: 'warn', what: warning.text, why: warning.fix }
  },
}
