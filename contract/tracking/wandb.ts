// Converts between the cluster's tokens and wandb API keys.
// Clients require exactly 40 characters after the key's first dash, or after its start if it has none.

/** The prefix of our tokens is kept, so that a key is masked wherever a token is. */
const keyPattern = /^sdc_wandb_((?:[0-9a-f]{2})*)-([0-9a-f]{40})$/

/** Returns `token`, which has at least 20 ASCII characters, in a form that wandb clients accept as an API key. */
export function apiKeyOf(token: string): string {
  const hex = token.replaceAll(/./g, (character) => character.charCodeAt(0).toString(16))
  return `sdc_wandb_${hex.slice(0, -40)}-${hex.slice(-40)}`
}

/** Reverses `apiKeyOf`. Any other text, such as a plain token, is returned unchanged. */
export function tokenOf(apiKey: string): string {
  const hex = keyPattern.exec(apiKey)?.slice(1).join('')
  return hex?.replaceAll(/../g, (byte) => String.fromCharCode(parseInt(byte, 16))) ?? apiKey
}
