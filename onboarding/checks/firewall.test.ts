import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { render } from '../../contract/messages/hosts.ts'
import { firewall } from './firewall.ts'

/** Recorded from ufw 0.36 and firewalld 2.3. */
const recorded = (name: string) => readFileSync(new URL(`../testing/${name}.txt`, import.meta.url), 'utf8')
const status = recorded('ufw-status')
const zones = recorded('firewalld-zones')

function evaluate(kind: string, listings: string[], nodes: string[] = [], device = 'eth0') {
  const output = [`10.0.0.5=${device}\n10.9.9.9=eth1\nkind=${kind}\nzone=public\n`, ...listings].join(
    '--- rules ---\n',
  )
  const found = firewall.evaluate(output, { address: '10.0.0.5', nodes }, { asked: 0, answered: 0 })
  return { ...found, what: render(found.what) }
}
const withoutLines = (pattern: RegExp) =>
  status
    .split('\n')
    .filter((line) => !pattern.test(line))
    .join('\n')

test('the firewall check ignores ufw rules for UDP, other directions, other interfaces and single hosts', () => {
  expect(evaluate('ufw', [withoutLines(/10\.0\.1\.0/)])).toMatchObject({
    what: 'ufw blocks ports 17000-17999',
    command: 'ufw allow 17000:17999/tcp',
    undo: 'ufw delete allow 17000:17999/tcp',
  })
  expect(evaluate('ufw', [withoutLines(/10\.0\.1\.0/)], [], 'ib0').state).toBe('ok')
})

test('the firewall fix opens the high ports only to other nodes that ufw does not admit yet', () => {
  const nodes = ['10.0.0.5', '10.9.9.9', '127.0.0.1', '10.0.0.6', '10.0.1.7', '10.0.0.8', '$(reboot)']
  expect(evaluate('ufw', [status], nodes)).toMatchObject({
    fixable: true,
    command: 'ufw allow from 10.0.0.8 to any port 1024:65535 proto tcp',
  })
  expect(evaluate('ufw', [status.replace('deny (incoming)', 'allow (incoming)')], nodes).state).toBe('ok')
})

test("the firewall fix does not override the admin's deny rule", () => {
  const found = evaluate('ufw', [status], ['10.0.0.9'])
  expect([found.what, found.fixable]).toEqual(['ufw blocks ports 1024-65535 (10.0.0.9)', undefined])
})

test('the firewall check reads the firewalld zone of the source, of the interface, or else the default zone', () => {
  expect(evaluate('firewalld', [zones, zones], ['10.0.0.6', '10.0.1.7', 'fd00::9']).state).toBe('ok')
  expect(evaluate('firewalld', [zones, zones], ['10.0.1.8']).command).toMatch(
    /^firewall-cmd --zone=internal --add-rich-rule='[^']+10\.0\.1\.8 /,
  )
  expect(evaluate('firewalld', [zones, zones], [], 'eth1').command).toContain('--zone=public --add-port')
})

test('the firewall check fails for a firewalld port that a reboot would close', () => {
  expect(evaluate('firewalld', [zones, zones.replace(' 17000-17999/tcp', '')]).what).toBe(
    'firewalld blocks ports 17000-17999',
  )
})
