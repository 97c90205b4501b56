import { type IdentityProvider, ProviderSettings } from '../../../contract/cluster/identity.ts'
import { type FieldError, fieldErrors } from '../../../contract/api/problem-schema.ts'
import { providerFields } from '../../messages/security.ts'
import { listFrom } from './policy.ts'

export type ProviderKind = ProviderSettings['kind']
type TextName = Exclude<keyof typeof providerFields, `${string}Hint`>

/** A field of the identity provider form. All values are edited as text. */
export interface ProviderField {
  readonly key: TextName
  readonly is?: 'list' | 'groups' | 'area' | 'secret'
  readonly choices?: readonly string[]
  readonly optional?: boolean
}

const common: readonly ProviderField[] = [
  { key: 'admin_groups', is: 'groups', optional: true },
  { key: 'allowed_groups', is: 'groups', optional: true },
  { key: 'ca', is: 'area', optional: true },
]
export const fieldsOf: Record<ProviderKind, readonly ProviderField[]> = {
  ldap: [
    { key: 'urls', is: 'list' },
    { key: 'schema', choices: ['posix', 'active-directory'] },
    { key: 'bind_dn', optional: true },
    { key: 'secret', is: 'secret', optional: true },
    { key: 'user_base' },
    { key: 'group_base', optional: true },
    ...common,
  ],
  oidc: [
    { key: 'title', optional: true },
    { key: 'issuer' },
    { key: 'client_id' },
    { key: 'client_secret', is: 'secret' },
    ...common,
  ],
}

export const hintOf = (key: TextName): string | undefined =>
  (providerFields as Readonly<Record<string, string>>)[key === 'client_secret' ? 'secretHint' : `${key}Hint`]

export type Texts = Record<string, string>

export function textsOf(kind: ProviderKind, provider: IdentityProvider | undefined): Texts {
  const settings: Readonly<Record<string, unknown>> = provider?.settings ?? {}
  const entries = fieldsOf[kind].map(({ key, is, choices }) => {
    const value = settings[key]
    const text = Array.isArray(value) ? value.join(is === 'groups' ? ', ' : ' ') : value
    return [key, typeof text === 'string' ? text : (choices?.[0] ?? '')]
  })
  return Object.fromEntries(entries) as Texts
}

/**
 * Converts form values to validated provider settings. Settings without a form field keep their value from
 * `before`.
 */
export function settingsFrom(
  kind: ProviderKind,
  texts: Texts,
  before: ProviderSettings | undefined,
): { readonly settings: ProviderSettings } | { readonly errors: readonly FieldError[] } {
  const given: Record<string, unknown> = { ...before, kind }
  for (const { key, is } of fieldsOf[kind]) {
    const text = texts[key]?.trim() ?? ''
    if (is === 'secret') continue
    if (is === 'groups') given[key] = text.split(',').flatMap((one) => one.trim() || [])
    else if (is === 'list') given[key] = listFrom(text)
    else if (text) given[key] = text
    else delete given[key]
  }
  const checked = ProviderSettings.safeParse(given)
  return checked.success ? { settings: checked.data } : { errors: fieldErrors(checked.error) }
}

export const secretIn = (texts: Texts): string | undefined =>
  texts['secret'] || texts['client_secret'] || undefined

export const addressOf = ({ settings }: IdentityProvider): string =>
  settings.kind === 'ldap' ? settings.urls.join(', ') : settings.issuer
