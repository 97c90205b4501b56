import { setImmediate } from 'node:timers/promises'

/** Credentials that are recognized by their form. */
const credentials = [
  /(?<=:\/\/)[^\s/@]+(?=@)/g,
  /\b(?:sdc_|hf_(?=[A-Za-z]{30})|gh[opsu]_|glpat-|sk-|AKIA)[\w-]{16,}/g,
  /(?<=\bBearer |(?:password|secret|token|api[_-]?key|signature|\bsig)(?:=['"]?|['"][:,] ?['"]))[^\s&'"]{6,}/gi,
  // Long words look like tokens, except for C++ symbols and names that consist of short parts.
  /(?<![\w-])(?!_Z)(?=[\w-]*\d)(?=[\w-]*[A-Za-z\d]{12})[\w-]{32,}/g,
]
/** A part of a secret is masked from this length on, because programs shorten and wrap long values. */
const partLength = 12
const shortestSecret = 3

/** Returns the values of the variables whose names suggest a credential. */
export const credentialsIn = (env: Readonly<Record<string, string>>): string[] =>
  Object.entries(env).flatMap(([name, value]) =>
    /(?:KEY|KEY_ID|TOKEN|SECRET|PASSWORD|PASSWD)$/i.test(name) ? value : [],
  )

/** Replaces `secrets`, their parts, and anything that looks like a credential with `***`. Use it on short texts only. */
export async function mask(text: string, secrets: readonly string[]): Promise<string> {
  const offsets = [...text.matchAll(/\S/g)].map(({ index }) => index)
  const compact = withoutSpaces(text)
  const starts = substringsOf(compact)
  const characters = text.split('')
  const found = new Set<string>()
  for (const secret of secrets) {
    for (const part of partsOf(secret)) if (starts.has(part)) found.add(part)
    // Many large secrets must not delay the agent's heartbeats.
    await setImmediate()
  }
  for (const part of found)
    for (const at of starts.get(part) ?? [])
      characters.fill('\0', offsets[at], (offsets[at + part.length - 1] ?? 0) + 1)
  const known = characters.map((one, at) => (one !== '\0' ? one : characters[at - 1] === '\0' ? '' : '***'))
  return withoutCredentials(known.join(''))
}

/** Replaces anything that looks like a credential with `***`. */
export const withoutCredentials = (text: string): string =>
  credentials.reduce((masked, pattern) => masked.replace(pattern, '***'), text)

const withoutSpaces = (text: string) => text.replace(/\s/g, '')

/** Returns the positions of every substring that could be a part of a secret. */
function substringsOf(text: string): Map<string, number[]> {
  const starts = new Map<string, number[]>()
  for (let length = shortestSecret; length <= partLength; length++)
    for (let at = 0; at + length <= text.length; at++) {
      const part = text.slice(at, at + length)
      if (!starts.has(part)) starts.set(part, [])
      starts.get(part)?.push(at)
    }
  return starts
}

function partsOf(secret: string): string[] {
  // A file of settings or a URL has values that a program prints alone.
  const parts: string[] = secret.match(/(?<=(?:[:=]|password) ?["']?)[^\s"',;:=@]{6,12}/g) ?? []
  const value = secret.trim().toWellFormed()
  // A task can have 2 MiB of secrets, and searching for every part of those would stall the agent.
  const isLarge = value.length > 1024
  const forms = isLarge ? [value] : [value, encodeURIComponent(value), JSON.stringify(value).slice(1, -1)]
  for (const form of new Set(forms.map(withoutSpaces)))
    for (let at = 0; at === 0 || at + partLength <= form.length; at += isLarge ? 4 : 1)
      parts.push(form.slice(at, at + partLength))
  return parts
}
