import { readFileSync } from 'node:fs'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message } from '../../../../contract/messages/cluster.ts'

/**
 * Notices when the host has lost what Docker set up for its bridges. Only a restart of Docker writes those rules again,
 * and containers start without them. See https://docs.docker.com/engine/network/packet-filtering-firewalls/.
 */
export class DockerRules {
  readonly #isForwarding: () => boolean
  /** An engine that never had rules or forwarding here was configured that way. */
  #hadRules = false
  #wasForwarding = false

  constructor(isForwarding = () => readFileSync('/proc/sys/net/ipv4/ip_forward', 'latin1').trim() === '1') {
    this.#isForwarding = isForwarding
  }

  /** Returns what is missing, with its remedy, or null. `rules` are the lines of `iptables -S`. */
  check(rules: readonly string[], bridges: readonly string[]): Message | null {
    if (!bridges.length) return null
    // Since Docker 28, the rules of the bridges are in a chain of their own.
    const chains = rules.includes('-A FORWARD -j DOCKER-FORWARD')
      ? ['FORWARD', 'DOCKER-FORWARD']
      : ['FORWARD']
    const isAccepted = (bridge: string) =>
      rules.some(
        (rule) =>
          rule.endsWith('-j ACCEPT') && chains.some((chain) => rule.startsWith(`-A ${chain} -i ${bridge} `)),
      )
    const hasRules = bridges.every(isAccepted)
    // A flush leaves the empty chains, which tell an agent that started after it.
    const isFlushed =
      rules.includes('-N DOCKER') && !rules.some((rule) => rule.startsWith('-A FORWARD -j DOCKER-'))
    const isForwarding = this.#isForwarding()
    this.#hadRules ||= hasRules
    this.#wasForwarding ||= isForwarding
    if (!hasRules) return this.#hadRules || isFlushed ? message('health.docker_rules') : null
    return this.#wasForwarding && !isForwarding ? message('health.forwarding') : null
  }
}
