import { message } from '../../contract/messages/hosts.ts'
import type { Probe } from './check.ts'
import { factsOf } from './facts.ts'

/** For display only. The agent is recognised by its whole command line, which starts with Node's options. */
const maxCommandLength = 120

/** Finds the process that listens on port 7461, or else on 7460, by its socket's inode in /proc/net/tcp. */
export const port: Probe = {
  script: `for hex in 1D25 1D24; do
      inode=$(cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk -v port=":$hex" '$4 == "0A" && index($2, port) { print $10; exit }')
      [ -n "$inode" ] || continue
      pid=$(find /proc/[0-9]*/fd -lname "socket:\\[$inode\\]" 2>/dev/null | head -n 1 | cut -d / -f 3)
      echo "holder=\${pid:-?} $(tr '\\0\\n' '  ' <"/proc/$pid/cmdline" 2>/dev/null)"
    done`,
  evaluate: (output) => {
    const [pid = '', ...words] = factsOf(output)('holder').split(' ')
    const line = words.join(' ')
    if (!pid) return { state: 'ok', what: message('port.free') }
    // The agent shares its sockets with its port holder, and either may be found first.
    if (/ agent (start|init|join) |\/port-holder\.js hold /.test(`${line} `))
      return { state: 'ok', what: message('port.agent') }
    return {
      state: 'failed',
      what: message('port.inUse', { program: line.slice(0, maxCommandLength), pid }),
      why: message('port.why'),
      command: pid === '?' ? `ss -ltnp 'sport = :7460 or sport = :7461'` : `kill ${pid}`,
    }
  },
}
