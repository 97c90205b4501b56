import { z } from 'zod'
import { isOfHost, ofHost } from './hosts.ts'

const Realm = z
  .string({ error: 'expected a realm such as LAB.EXAMPLE' })
  .regex(/^[A-Z0-9][A-Z0-9._-]{0,253}$/, 'expected an upper-case realm such as LAB.EXAMPLE')

/** A Kerberos principal. Host and service principals contain a `/`. */
export const Principal = z
  .string({ error: 'expected a principal such as ana@LAB.EXAMPLE' })
  .max(300, { error: 'expected at most 300 characters', abort: true })
  .regex(
    /^[A-Za-z0-9_][A-Za-z0-9._$-]*(\/[A-Za-z0-9][A-Za-z0-9._-]*)?@[A-Z0-9][A-Z0-9._-]*$/,
    'expected a principal with an upper-case realm, such as ana@LAB.EXAMPLE',
  )

export const realmOf = (principal: string): string => principal.slice(principal.lastIndexOf('@') + 1)

const name = '[A-Za-z0-9]([A-Za-z0-9.-]{0,252}[A-Za-z0-9])?'
const Kdc = z
  .string()
  .regex(
    new RegExp(`^(${name}|\\[[0-9a-fA-F:]{2,45}\\])(:[1-9][0-9]{0,4})?$`),
    'expected a server such as kdc.lab.example or 10.0.0.5:88',
  )
  .refine((kdc) => !isOfHost(kdc), ofHost)

const Domain = z
  .string()
  .regex(/^\.?[a-z0-9]([a-z0-9.-]{0,252}[a-z0-9])?$/, 'expected a domain such as lab.example or .lab.example')

const Settings = z.strictObject({
  realm: Realm,
  kdcs: z
    .array(Kdc)
    .min(1, 'expected at least one server')
    .max(16)
    .describe('Key distribution centers (KDCs) as HOST or HOST:PORT, tried in order.'),
  domains: z
    .array(Domain)
    .max(64)
    .default([])
    .describe(
      'Hosts and domains whose services belong to this realm. A leading dot matches all hosts in a domain.',
    ),
})

/** The Kerberos realms that tasks can get tickets from. */
export const KerberosSettings = z
  .strictObject({
    realms: z
      .array(Settings)
      .max(50, { abort: true })
      .refine(
        (all) => new Set(all.map(({ realm }) => realm)).size === all.length,
        'a realm is listed more than once',
      )
      .default([]),
  })
  .meta({ id: 'KerberosSettings' })
export type KerberosSettings = z.output<typeof KerberosSettings>
