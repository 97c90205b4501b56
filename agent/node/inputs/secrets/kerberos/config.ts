import type { KerberosSettings } from '../../../../../contract/index.ts'

/**
 * Returns the krb5.conf for a task. We generate it, because a user's file could load code. Only the configured servers
 * are used, and clock skew is an error.
 */
export function kerberosConfig({ realms }: KerberosSettings, realm: string): string {
  const sections = realms.map(
    ({ realm: name, kdcs }) => `  ${name} = {\n${kdcs.map((kdc) => `    kdc = ${kdc}\n`).join('')}  }\n`,
  )
  const domains = realms.flatMap((one) => one.domains.map((domain) => `  ${domain} = ${one.realm}\n`))
  return `[libdefaults]
  default_realm = ${realm}
  dns_lookup_realm = false
  dns_lookup_kdc = false
  rdns = false
  kdc_timesync = 0
  udp_preference_limit = 1
[realms]
${sections.join('')}[domain_realm]
${domains.join('')}`
}
