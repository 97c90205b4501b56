import { message, verbatim } from '../../contract/messages/hosts.ts'
import type { Probe } from './check.ts'
import { factsOf } from './facts.ts'

/** Checks for a service manager that starts the agent at boot. */
export const service: Probe = {
  script: `[ -d /run/systemd/system ] && echo "systemd=$(systemctl --version | head -n 1)"`,
  evaluate: (output) => {
    const systemd = factsOf(output)('systemd')
    if (systemd) return { state: 'ok', what: verbatim(systemd.replace(/ \(.*/, '')) }
    return {
      state: 'warn',
      what: message('service.none'),
      why: message('service.why'),
      command: '/usr/lib/submarine/bin/supervise &',
    }
  },
}

/** Prints the identity of the installed agent, if any. It uses sed because the host may have no JSON parser. */
export const identityScript = `
    data=/var/lib/submarine
    grep -qs '"tie_breaker"' $data/identity.json && echo tie_breaker=yes
    for name in cluster cluster_name node name; do
      sed -n "s/^ *\\"$name\\": \\"\\(.*\\)\\",*$/$name=\\1/p" $data/identity.json 2>/dev/null
    done
    [ -e $data/removed.json ] && echo removed=yes
    [ -e /etc/submarine/onboarding ] && echo unfinished=yes
    sed -n 's/.*"version":"\\([^"]*\\)".*/version=\\1/p' /usr/lib/submarine/lib/package.json 2>/dev/null
    true`

export const agent: Probe = {
  script: identityScript,
  evaluate: (output, wanted) => {
    const fact = factsOf(output)
    const node = fact('name')
    const cluster = fact('cluster_name')
    const version = fact('version')
    if (!fact('cluster')) {
      if (fact('unfinished')) return { state: 'ok', what: message('agent.interrupted') }
      return {
        state: 'ok',
        what: version ? message('agent.installed', { version }) : message('notInstalled'),
      }
    }
    if (fact('removed'))
      return {
        state: 'failed',
        what: message('agent.removed', { node, cluster }),
        why: message('agent.whyRemoved'),
        command: 'mv /var/lib/submarine "/var/lib/submarine.removed-$(date +%s)"',
        fixable: true,
      }
    const what = message('agent.node', { node, cluster, version })
    if (fact('cluster') === wanted.cluster) return { state: 'ok', what }
    if (wanted.cluster === undefined && fact('unfinished'))
      return { state: 'ok', what: message('agent.interruptedCreate', { cluster }) }
    if (fact('unfinished')) return { state: 'failed', what, why: message('agent.whyUnfinished') }
    return {
      state: 'failed',
      what,
      why: message('agent.whyOtherCluster'),
      command: `submarine node remove '${node}'`,
    }
  },
}
