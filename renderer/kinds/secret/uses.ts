// Converts between the secrets of a spec and the lines of a form, which are `NAME[:ENV[:FILE[:ticket]]]`.
import type { SecretUse } from '../../../contract/kinds/secret.ts'

export const secretLines = (uses: readonly (string | Partial<SecretUse>)[] = []): string =>
  uses
    .map((use) =>
      typeof use === 'string' ? use : [use.name, use.env, use.file, use.ticket && 'ticket'].join(':'),
    )
    .map((line) => line.replace(/:+$/, ''))
    .join('\n')

export const secretsFrom = (lines: string) =>
  lines.match(/\S(.*\S)?/g)?.map((line) => {
    const [name = '', env, file, ticket] = line.split(':').map((part) => part.trim())
    return env || file || ticket
      ? { name, ...(env && { env }), ...(file && { file }), ...(ticket && { ticket: true as const }) }
      : name
  })
