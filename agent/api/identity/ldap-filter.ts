/** Escapes a value for use in an LDAP filter (RFC 4515). */
export const escapeFilter = (value: string): string =>
  value.replaceAll(/[\\*()\0]/g, (character) => `\\${character.charCodeAt(0).toString(16).padStart(2, '0')}`)

/** Fills in a filter template such as `(uid={user})`. It uses one pass, because values may contain braces. */
export const fillFilter = (template: string, values: Readonly<Record<string, string>>): string =>
  template.replaceAll(/\{(\w+)\}/g, (whole, name: string) =>
    Object.hasOwn(values, name) ? escapeFilter(values[name] ?? '') : whole,
  )

/** Returns the first value of a DN: `cn=ml,ou=groups,dc=lab` gives `ml`. Returns undefined for a multi-valued RDN. */
export function leadingValue(dn: string): string | undefined {
  const [, raw] = /^[\w.-]+\s*=\s*(?!\s)((?:\\.|[^\\,+])*)(?:,|$)/.exec(dn) ?? []
  return raw === undefined ? undefined : unescapeDn(raw.trim())
}

/** Unescapes a DN value. `\2C` is one byte of a UTF-8 sequence, and `\,` is a literal character. */
function unescapeDn(value: string): string {
  return value.replaceAll(/((?:\\[0-9a-fA-F]{2})+)|\\(.)/g, (_, bytes: string | undefined, plain: string) =>
    bytes === undefined ? plain : Buffer.from(bytes.replaceAll('\\', ''), 'hex').toString('utf8'),
  )
}
