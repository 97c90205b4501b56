import { z } from 'zod'

/** A range of IP addresses, and optionally one TCP and UDP port on them. */
export interface Destination {
  readonly family: 4 | 6
  readonly address: string
  /** The number of leading bits of `address` that must match. */
  readonly prefix: number
  readonly port?: number
}

const addresses = { 4: z.ipv4(), 6: z.ipv6() }

/**
 * Parses `ADDRESS[/PREFIX][:PORT]`, such as `10.0.0.0/8` or `10.0.0.5:2049`. An IPv6 range with a port is in brackets:
 * `[fd00::/8]:443`. Returns undefined if the text is invalid.
 */
export function parseDestination(text: string): Destination | undefined {
  if (text.length > 64) return undefined
  const [, range = text, port] = /^\[([^\]]+)\]:(\d+)$/.exec(text) ?? /^([^:]+):(\d+)$/.exec(text) ?? []
  const [, address = '', length] = /^([\da-f.:]+)(?:\/(\d+))?$/i.exec(range) ?? []
  const [family, bits] = address.includes(':') ? ([6, 128] as const) : ([4, 32] as const)
  const prefix = Number(length ?? bits)
  // Packets never carry an IPv4-mapped address, so a rule for one would have no effect.
  if (!addresses[family].safeParse(address).success || prefix > bits || /^::ffff:/i.test(address))
    return undefined
  if (port === undefined) return { family, address, prefix }
  return Number(port) >= 1 && Number(port) <= 65_535
    ? { family, address, prefix, port: Number(port) }
    : undefined
}
