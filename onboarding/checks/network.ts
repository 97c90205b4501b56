import type { Probe } from './check.ts'
import { factsOf } from './facts.ts'

/** Characters. The agent is known by its whole command line: Node's options stand before its own words. */
const shownOfCommand = 120

/** 7460 in hexadecimal is 1D24, as the kernel lists it; who listens is found by the socket's number. */
export const port: Probe = {
  script: `inode=$(cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk '$4 == "0A" && index($2, ":1D24") { print $10; exit }')
    if [ -n "$inode" ]; then
      pid=$(find /proc/[0-9]*/fd -lname "socket:\\[$inode\\]" 2>/dev/null | head -n 1 | cut -d / -f 3)
      echo "holder=\${pid:-?} $(tr '\\0\\n' '  ' <"/proc/$pid/cmdline" 2>/dev/null)"
    fi`,
  judge: (said) => {
    const [pid = '', ...words] = factsOf(said)('holder').split(' ')
    const line = words.join(' ')
    if (!pid) return { state: 'ok', what: 'free' }
    if (/ agent (start|init|join) /.test(`${line} `)) return { state: 'ok', what: 'held by the agent' }
    return {
      state: 'failed',
      what: `taken by ${line.slice(0, shownOfCommand) || 'another program'} (process ${pid})`,
      why: 'The agent listens there for people, and for the other hosts.',
      command: pid === '?' ? `ss -ltnp 'sport = :7460'` : `kill ${pid}`,
    }
  },
}

export const firewall: Probe = {
  script: `if command -v ufw >/dev/null && ufw status | grep -q '^Status: active'; then
      echo kind=ufw
      ufw status | grep -Eq '^7460(:[0-9]+)?(/tcp)? +ALLOW' && echo open=yes
    elif command -v firewall-cmd >/dev/null && firewall-cmd --state >/dev/null 2>&1; then
      echo kind=firewalld
      firewall-cmd --list-ports | grep -Eq '(^| )7460(-[0-9]+)?/tcp' && echo open=yes
    fi`,
  judge: (said) => {
    const fact = factsOf(said)
    const kind = fact('kind')
    if (!kind) return { state: 'ok', what: 'none that we know of' }
    if (fact('open')) return { state: 'ok', what: `${kind} lets agents through` }
    return {
      state: 'failed',
      what: `${kind} shuts port 7460`,
      why: 'Neither the other hosts nor you would reach the agent.',
      fixable: true,
      command:
        kind === 'ufw'
          ? 'ufw allow 7460/tcp'
          : 'firewall-cmd --permanent --add-port=7460/tcp && firewall-cmd --reload',
    }
  },
}
