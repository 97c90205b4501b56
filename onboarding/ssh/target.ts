import os from 'node:os'
import { HostError } from '../host-error.ts'

/** Where a host is, and as whom one signs in there. */
export interface Target {
  readonly user: string
  readonly host: string
  readonly port: number
}

/** `user@host:port`; without a user it is this machine's, without a port 22. An IPv6 address with a port stands in brackets. */
export function parseTarget(text: string): Target {
  const found =
    /^(?:([^@\s:/]+)@)?(?:\[([0-9a-fA-F:.%\w]+)\]|([^@\s[\]:/]+)|([0-9a-fA-F]*:[0-9a-fA-F:.]*:[0-9a-fA-F.]*))(?::(\d{1,5}))?$/.exec(
      text.trim(),
    )
  const host = found?.[2] ?? found?.[3] ?? found?.[4]
  const port = Number(found?.[5] ?? 22)
  if (!found || !host || host.startsWith('-') || port < 1 || port > 65_535)
    throw new HostError('bad_target', `not an address to sign in to: ${JSON.stringify(text)}`)
  return { user: found[1] ?? os.userInfo().username, host, port }
}

/** As known_hosts names it: the port only where it is another than 22. */
export const knownName = ({ host, port }: Target): string => (port === 22 ? host : `[${host}]:${port}`)
