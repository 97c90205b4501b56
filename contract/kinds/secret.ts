import { z } from 'zod'
import { Principal } from '../cluster/kerberos.ts'
import { isDeviceVariable } from '../cluster/nodes.ts'
import type { FieldError } from '../api/problem-schema.ts'
import { defineKind, refPattern } from './define.ts'
import { faultOfServerUrl } from '../data/url.ts'
import { line, text } from '../grammar/text.ts'

export const secretKinds = ['generic', 's3', 'git', 'registry', 'keytab', 'storage'] as const
const Kind = z.enum(secretKinds).describe('What the secret is for. Only a keytab is treated specially.')

/** The maximum size of a secret's value, in bytes. */
export const mostSecretBytes = 64 * 1024

const server = {
  url: line(500)
    .refine(
      (url) => !faultOfServerUrl(url, ['https', 'http', 'ssh', 'postgres']),
      'expected the URL of a server in the network, without a password, such as https://git.lab or ssh://git.lab',
    )
    .optional()
    .describe(
      'The server, and optionally the path, for which the cluster uses this token or key automatically.',
    ),
  known_hosts: text(8192)
    .optional()
    .describe("The SSH host keys of the server, as in OpenSSH's known_hosts file."),
}

/** A value that tasks can be given. The API never returns it. */
export const secretKind = defineKind({
  kind: 'secret',
  plural: 'secrets',
  spec: {
    kind: Kind,
    principal: z
      .string()
      .optional()
      .describe('The Kerberos principal of a keytab. Tasks get a ticket for it.'),
    ...server,
    bytes: z.int().describe('The size of the value.'),
  },
  input: {
    value: z
      .string({ error: 'expected the value of the secret' })
      .min(1, 'expected at least one character')
      .max(Math.ceil(mostSecretBytes / 3) * 4, `expected at most ${mostSecretBytes / 1024} KiB`)
      .describe('The confidential value. The API never returns it.'),
    encoding: z.enum(['text', 'base64']).default('text').describe('Use base64 for a binary value.'),
    kind: Kind.optional(),
    ...server,
    principal: Principal.optional().describe(
      'The Kerberos principal of a keytab, such as ana@LAB.EXAMPLE. Tasks get a ticket, and the keytab itself only if they ask for a file.',
    ),
  },
  versioned: false,
  shareLevels: ['run', 'write', 'admin'],
  examples: [{ value: 'hunter2' }, { value: 'correct horse', kind: 's3' }],
})
export type Secret = z.output<typeof secretKind.resource>
export type SecretInput = z.output<typeof secretKind.input>

const SecretName = z
  .string({ error: 'expected the name of a secret' })
  .regex(refPattern, "expected NAME, or OWNER/NAME for another user's secret")

const EnvName = z.string().regex(/^[A-Za-z_][A-Za-z0-9_]{0,255}$/, 'expected the name of a variable')
const FileName = z
  .string()
  .regex(
    /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/,
    'expected a file name without a directory; the file is created in /run/secrets',
  )

const Use = z.strictObject({
  name: SecretName.describe('NAME, or OWNER/NAME.'),
  env: EnvName.optional().describe('Pass the value in this environment variable.'),
  file: FileName.optional().describe("File name in /run/secrets. Default: the secret's name."),
  ticket: z
    .literal(true, { error: 'expected true' })
    .optional()
    .describe('Pass a Kerberos ticket for a keytab.'),
})
/**
 * How a task gets a secret: as a file in /run/secrets, as a variable, or as a Kerberos ticket. By default, a keytab with
 * a principal gives a ticket, and any other secret gives a file with the secret's name.
 */
export type SecretUse = z.output<typeof Use>

export const secretsInput = {
  secrets: z
    .array(
      z.union([SecretName.transform((name): SecretUse => ({ name })), Use], {
        error: 'expected NAME, {name, env}, {name, file} or {name, ticket: true}',
      }),
    )
    .max(32, 'expected at most 32 secrets')
    .optional()
    .describe('Secrets for the tasks, as in-memory files in /run/secrets or as environment variables.'),
}
export const secretsFields = { secrets: z.array(Use).optional() }

/** Files in /run/secrets that come with a ticket. */
export const ticketFiles = { cache: 'krb5cc', config: 'krb5.conf' } as const

/** Returns the default file name of a secret. */
export const fileOfSecret = (name: string): string => name.replace(/^.*\//, '')

/** Returns the spec's `secrets` field. Defaults are filled in at submission, because they depend on each secret's kind. */
export const secretUses = (given: readonly SecretUse[] | undefined): { secrets?: SecretUse[] } =>
  given?.length ? { secrets: [...given] } : {}

/** Returns the errors in a list of secrets, such as two secrets with the same file name. */
export function faultsOfSecrets(given: readonly SecretUse[] | undefined): FieldError[] {
  const seen = new Set<string>()
  return (given ?? []).flatMap((use, at): FieldError[] => {
    const pointer = `/secrets/${at}`
    if ([use.env, use.file, use.ticket].filter((word) => word !== undefined).length > 1)
      return [{ pointer, message: 'expected one of env, file and ticket' }]
    if (use.env?.startsWith('SUBMARINE_'))
      return [{ pointer, message: 'names beginning with SUBMARINE_ are set by the cluster' }]
    if (use.env !== undefined && isDeviceVariable(use.env))
      return [
        { pointer, message: `${use.env} is set by the node: a task sees exactly the GPUs it was given` },
      ]
    const taken = placesOf(use).find((place) => seen.has(place))
    if (taken !== undefined)
      return [
        {
          pointer,
          message: use.ticket
            ? `a task can have only one Kerberos ticket, and ${taken} is already in use`
            : `two secrets use ${taken}`,
        },
      ]
    for (const place of placesOf(use)) seen.add(place)
    return []
  })
}

function placesOf({ name, env, file, ticket }: SecretUse): string[] {
  const inMemory = (one: string) => `/run/secrets/${one}`
  if (ticket) return ['$KRB5CCNAME', '$KRB5_CONFIG', ...Object.values(ticketFiles).map(inMemory)]
  return [env === undefined ? inMemory(file ?? fileOfSecret(name)) : `$${env}`]
}
