import { message } from '../../contract/messages/hosts.ts'
import { HostError } from '../../client/host-error.ts'
import { type Link, type Rights, runOn, tryPassword } from './host.ts'

/** The refusals of sudo, and last that of sudo-rs. Only sudo-rs refuses before it has asked for the password. */
const isDenied = /not in the sudoers|may not run sudo|not allowed|afraid I can't do that/i

/** Finds out how to become root, and uses the password only if sudo requires it. Throws HostError. */
export async function rightsOf(
  link: Link,
  at: { user: string; host: string },
  password: string | undefined,
): Promise<Rights> {
  const denied = () =>
    new HostError('sudo_refused', message('sudo.denied', at), { command: `usermod -aG sudo '${at.user}'` })
  const who = await runOn(link, { kind: 'root' }, 'id -u')
  if (who.out.trim() === '0') return { kind: 'root' }
  const free = await runOn(link, { kind: 'sudo' }, 'id -u')
  if (free.out.trim() === '0') return { kind: 'sudo' }
  if (free.code === 127)
    throw new HostError('sudo_refused', message('sudo.missing', at), { hint: message('sudo.missingHint') })
  if (isDenied.test(free.err)) throw denied()
  if (password === undefined) throw new HostError('sudo_password_needed', message('sudo.passwordNeeded', at))
  const asked = await tryPassword(link, password)
  if (asked.out.trim() === '0') return { kind: 'sudo password', password }
  if (isDenied.test(asked.err)) throw denied()
  if (/tty/i.test(asked.err))
    throw new HostError('sudo_refused', message('sudo.tty', at), { hint: message('sudo.ttyHint') })
  throw new HostError('sudo_password_needed', message('sudo.wrongPassword', at))
}
