/** Returns a node's default name: its host name, with invalid characters replaced. */
export function nodeNameOf(hostname: string): string {
  const name = hostname
    .replaceAll(/[^A-Za-z0-9._-]+/g, '-')
    .replaceAll(/^[^A-Za-z0-9]+|(?<=[A-Za-z0-9])[^A-Za-z0-9]+$/g, '')
  return name.slice(0, 63) || 'node'
}
