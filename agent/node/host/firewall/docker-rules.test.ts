import { expect, test } from 'vitest'
import { DockerRules } from './docker-rules.ts'

const bridge = 'br-0123456789ab'
const ours = [`-N SUBMARINE-${bridge}`, `-A DOCKER-USER -i ${bridge} -j SUBMARINE-${bridge}`]
const chains = ['-P FORWARD DROP', '-N DOCKER', '-N DOCKER-USER']
const accept = (chain: string) => `-A ${chain} -i ${bridge} ! -o ${bridge} -j ACCEPT`
const docker20 = [...chains, '-A FORWARD -j DOCKER-USER', accept('FORWARD'), ...ours]
const docker28 = [...chains, '-A FORWARD -j DOCKER-FORWARD', accept('DOCKER-FORWARD'), ...ours]

/** Returns the last fault that one agent finds in these listings. */
function faultAfter(...listings: string[][]) {
  const rules = new DockerRules(() => true)
  return listings.map((listing) => rules.check(listing, [bridge])?.key).at(-1)
}

test.each([
  ['the rules of Docker 20', [docker20]],
  ['the rules of Docker 28', [docker28]],
  ['an engine that does not use iptables', [ours, ours]],
  ['rules that a restart of Docker has restored', [docker28, ours, docker28]],
])('accepts %s', (_, listings) => expect(faultAfter(...listings)).toBeUndefined())

test.each([
  ['`nft flush ruleset`', [docker28, ours]],
  ['`iptables -F` before the agent started', [[...chains, ...ours]]],
  ['a flush, although a later network has its rule', [[...chains, accept('DOCKER-FORWARD'), ...ours]]],
])('notices %s', (_, listings) => expect(faultAfter(...listings)).toBe('health.docker_rules'))

test('notices that IP forwarding was turned off, unless it was never on', () => {
  const values = [false, true, false]
  const rules = new DockerRules(() => values.shift() ?? false)
  const faults = [1, 2, 3].map(() => rules.check(docker28, [bridge])?.key)
  expect(faults).toEqual([undefined, undefined, 'health.forwarding'])
})
