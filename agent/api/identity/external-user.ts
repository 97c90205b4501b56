import { Name, ProblemError } from '../../../contract/index.ts'

/** A user as described by an identity provider. */
export interface ExternalUser {
  /** A stable ID that survives renames and is never reused. */
  readonly id: string
  readonly name: string
  readonly display_name?: string
  readonly email?: string
  /** The user's groups, in every form that settings may refer to them by. */
  readonly groups: readonly string[]
}

/**
 * Returns the cluster user name for an external name. Only configured domains are stripped, so that `ana@elsewhere`
 * cannot become the local `ana`.
 */
export function nameHere(given: string, domains: readonly string[]): string {
  const at = given.lastIndexOf('@')
  const domain = at < 0 ? '' : given.slice(at + 1).toLowerCase()
  if (at >= 0 && !domains.some((one) => one.toLowerCase() === domain))
    throw new ProblemError('provider_failed', `The domain of your user name ${clip(given)} is not allowed.`, {
      hint: 'Ask an admin to add it to `domains` in the identity provider settings, or to use another claim or attribute for user names.',
    })
  const name = at < 0 ? given : given.slice(0, at)
  if (Name.safeParse(name).success) return name
  throw new ProblemError(
    'provider_failed',
    `The identity provider returned an invalid user name: ${clip(given)}.`,
    {
      hint: 'User names can contain letters, digits, ".", "_" and "-". Ask an admin to use another claim or attribute for user names.',
    },
  )
}

/** Truncates text from a provider and removes its control characters, so that it is safe to log and display. */
export const clip = (text: string): string => {
  const line = text.replaceAll(/[\u0000-\u001f\u007f]+/g, ' ')
  return line.length > 200 ? `${line.slice(0, 200)}…` : line
}

/** Returns a provider's value as a short line of text, or undefined if it is not a string. */
export function shortText(value: unknown, max: number): string | undefined {
  if (typeof value !== 'string') return undefined
  const line = clip(value).trim()
  return line === '' || line.length > max ? undefined : line
}
