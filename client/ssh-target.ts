import { message } from '../contract/messages/hosts.ts'
import { HostError } from './host-error.ts'

/** An SSH destination as the user gave it. The host may be an alias from `~/.ssh/config`. */
export interface Destination {
  readonly user: string | undefined
  readonly host: string
  readonly port: number | undefined
}

/** Names become arguments of `ssh` and parts of a ProxyCommand, so they must be neither options nor shell syntax. */
const destination =
  /^(?:ssh:\/\/)?(?:(\w(?:[\w.@+-]|\\\w)*)@)?(?:\[([\w:][\w:.%]*)\]|([\p{L}\w][\p{L}\w.+-]*)|([0-9a-fA-F]*:[0-9a-fA-F:.]*:[0-9a-fA-F.]*))(?::(\d{1,5}))?$/u

/** Parses `[user@]host[:port]`. An IPv6 address with a port needs brackets. Throws HostError `bad_target`. */
export function parseTarget(text: string): Destination {
  const found = destination.exec(text.trim())
  const host = found?.[2] ?? found?.[3] ?? found?.[4]
  const port = found?.[5] === undefined ? undefined : Number(found[5])
  if (!found || !host || port === 0 || (port ?? 0) > 65_535)
    throw new HostError('bad_target', message('ssh.badTarget', { text: JSON.stringify(text) }))
  return { user: found[1], host, port }
}

/** Returns the arguments that name a destination to `ssh`. Only a remote command may follow them. */
export function sshArguments(text: string): string[] {
  const { user, host, port } = parseTarget(text)
  return [...(user ? ['-l', user] : []), ...(port ? ['-p', String(port)] : []), '--', host]
}

/** Returns the arguments for a route: destinations separated by commas, as in ProxyJump. */
export function routeArguments(route: string): string[] {
  const hops = route.split(',').map((hop) => hop.trim())
  hops.forEach(parseTarget)
  const last = sshArguments(hops.pop() ?? '')
  return hops.length ? ['-J', hops.join(), ...last] : last
}
