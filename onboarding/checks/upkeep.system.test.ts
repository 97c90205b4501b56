// Runs the scripts with the real apt-config, dpkg-query and sed.
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { render } from '../../contract/messages/hosts.ts'
import { commands } from '../../test/setup/needs.ts'
import { daemonEdit, daemonScript } from './daemon-json.ts'
import { factsOf } from './facts.ts'
import { updates } from './upkeep.ts'

let root: string
const at = (name: string) => path.join(root, name)
const program = (name: string, body = '') => writeFileSync(at(name), `#!/bin/sh\n${body}\n`, { mode: 0o755 })
function sh(script: string) {
  const env = { PATH: `${root}:${process.env['PATH']}`, APT_CONFIG: at('apt.conf'), DPKG_ADMINDIR: root }
  const local = script.replaceAll(/\/(etc|var\/run)\//g, `${root}/`)
  return execFileSync('sh', ['-c', local], { env, encoding: 'utf8', stdio: 'pipe' })
}
beforeEach(() => void (root = mkdtempSync(path.join(tmpdir(), 'upkeep-'))))
afterEach(() => rmSync(root, { recursive: true }))

describe('automatic driver updates', commands('apt-config', 'dpkg-query'), () => {
  const daily = 'APT::Periodic::Unattended-Upgrade "1";'
  const evaluate = () => updates.evaluate(sh(updates.script), {}, { asked: 0, answered: 0 })
  function onUbuntu(settings: string, name = 'libnvidia-compute-580', selection = 'install') {
    program('unattended-upgrade')
    program('systemctl')
    writeFileSync(at('apt.conf'), `Dir::Etc "${root}/none";\n${settings}\n`)
    const fields = `Status: ${selection} ok installed\nVersion: 1\nArchitecture: amd64\nMaintainer: m\nDescription: d`
    writeFileSync(at('status'), `Package: ${name}\n${fields}\n`)
    return evaluate()
  }

  test('warns of unattended-upgrades, until the line in the warning is added', () => {
    const { state, why } = onUbuntu(`${daily} Unattended-Upgrade::Package-Blacklist { };`)
    expect(state).toBe('warn')
    expect(onUbuntu(`${daily} ${why && render(why).split('`')[1]}`).state).toBe('ok')
  })

  test('still warns if the exclusion misses the libraries', () => {
    expect(onUbuntu(`${daily} Unattended-Upgrade::Package-Blacklist { "nvidia-"; };`).state).toBe('warn')
  })

  test('does not warn if updates are off, or the driver is on hold or not from a package', () => {
    expect(onUbuntu(daily.replace('1', '0')).state).toBe('ok')
    expect(onUbuntu(`${daily} APT::Periodic::Enable "0";`).state).toBe('ok')
    expect(onUbuntu(daily, 'libnvidia-compute-580', 'hold').state).toBe('ok')
    expect(onUbuntu(daily, 'libnvidia-container1').state).toBe('ok')
  })

  test.each([
    ['apply_updates = yes', 'warn'],
    ['apply_updates = no', 'ok'],
    ['apply_updates = yes\n[base]\nexcludepkgs=*nvidia*', 'ok'],
  ])('reads the settings of dnf-automatic (%j)', (settings, state) => {
    program('rpm', 'echo nvidia-driver-580.65.06-1.el9.x86_64')
    program('systemctl', '[ "$3" = dnf-automatic.timer ]')
    mkdirSync(at('dnf'))
    writeFileSync(at('dnf/automatic.conf'), `[commands]\n${settings}\n`)
    expect(evaluate().state).toBe(state)
  })
})

test.each([undefined, '', '{}\n', '{\r\n\t"log-opts": {"max-size": "1m"}\r\n}'])(
  'adds a setting to daemon.json, and restores the file exactly (%j)',
  (before) => {
    const file = at('docker/daemon.json')
    if (before !== undefined) {
      mkdirSync(at('docker'))
      writeFileSync(file, before)
    }
    const { add, remove } = daemonEdit(factsOf(sh(daemonScript)), 'bip', '10.227.128.1/22')
    sh(add)
    expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual({
      ...JSON.parse(before || '{}'),
      bip: '10.227.128.1/22',
    })
    sh(remove)
    expect(existsSync(file) ? readFileSync(file, 'utf8') : undefined).toBe(before)
  },
)
