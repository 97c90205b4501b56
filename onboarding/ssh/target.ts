import os from 'node:os'
import { message } from '../../contract/messages/hosts.ts'
import { HostError } from '../host-error.ts'

/** An SSH address and user name. */
export interface Target {
  readonly user: string
  readonly host: string
  readonly port: number
}

/**
 * Parses `[user@]host[:port]`. The defaults are the local user and port 22. An IPv6 address with a port needs brackets.
 * Throws HostError `bad_target`.
 */
export function parseTarget(text: string): Target {
  const found =
    /^(?:([^@\s:/]+)@)?(?:\[([0-9a-fA-F:.%\w]+)\]|([^@\s[\]:/]+)|([0-9a-fA-F]*:[0-9a-fA-F:.]*:[0-9a-fA-F.]*))(?::(\d{1,5}))?$/.exec(
      text.trim(),
    )
  const host = found?.[2] ?? found?.[3] ?? found?.[4]
  const port = Number(found?.[5] ?? 22)
  if (!found || !host || host.startsWith('-') || port < 1 || port > 65_535)
    throw new HostError('bad_target', message('ssh.badTarget', { text: JSON.stringify(text) }))
  return { user: found[1] ?? os.userInfo().username, host, port }
}

/** Returns the host's name as known_hosts has it, which omits port 22. */
export const knownName = ({ host, port }: Target): string => (port === 22 ? host : `[${host}]:${port}`)
