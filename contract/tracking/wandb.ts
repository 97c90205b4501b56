// Converts between the cluster's tokens and wandb API keys.
// Clients require exactly 40 characters after the key's first dash, or after its start if it has none.
import { pathCharacters } from '../serving/task-key.ts'

/** The prefix of our tokens is kept, so that a key is masked wherever a token is. */
const keyPattern = /^sdc_wandb_((?:[0-9a-f]{2})*)-([0-9a-f]{40})$/

/** Returns `token`, which has at least 20 ASCII characters, in a form that wandb clients accept as an API key. */
export function apiKeyOf(token: string): string {
  const hex = token.replaceAll(/./g, (character) => character.charCodeAt(0).toString(16))
  return `sdc_wandb_${hex.slice(0, -40)}-${hex.slice(-40)}`
}

/**
 * Reverses `apiKeyOf`. `end` is the part of the token in the address of `wandbVariables`. Any other text, such as a
 * plain token, is returned unchanged.
 */
export function tokenOf(apiKey: string, end = ''): string {
  const hex = keyPattern.exec(apiKey)?.slice(1).join('')
  return hex ? hex.replaceAll(/../g, (byte) => String.fromCharCode(parseInt(byte, 16))) + end : apiKey
}

/**
 * Returns the variables that connect a wandb client to the agent at `origin`. The key lacks the end of the token, which
 * is in the address instead. A script that replaces the address therefore sends a useless key to the other server.
 */
export const wandbVariables = (origin: string, token: string, consoleOrigin = origin) => ({
  WANDB_BASE_URL: `${origin}/wandb/~${token.slice(-pathCharacters)}`,
  WANDB_API_KEY: apiKeyOf(token.slice(0, -pathCharacters)),
  WANDB_APP_URL: `${consoleOrigin}/wandb`,
})

/** Returns the name of a variable with which the user has chosen their own wandb account, server or mode. */
export function ownWandbVariable(env: Readonly<Record<string, string | undefined>>): string | undefined {
  const isOurs = (value: string) => /^sdc_|^task-|\/wandb\/~[\w-]+$/.test(value)
  return ['WANDB_API_KEY', 'WANDB_IDENTITY_TOKEN_FILE', 'WANDB_BASE_URL', 'WANDB_MODE'].find(
    (name) => env[name] && !isOurs(env[name]),
  )
}

/** Joins PEM files into one without duplicates. The client has no option that adds a CA to those that it trusts. */
export function caBundle(files: readonly string[]): string {
  const bodies = files.join('\n').match(/(?<=-----BEGIN CERTIFICATE-----)[\w+/=\s]+(?=-----END)/g) ?? []
  const wrapped = bodies.map((body) => body.replaceAll(/\s/g, '').replaceAll(/.{1,64}/g, '$&\n'))
  return [...new Set(wrapped)]
    .map((body) => `-----BEGIN CERTIFICATE-----\n${body}-----END CERTIFICATE-----\n`)
    .join('')
}
