type Labels = Readonly<Record<string, string>>

/** Formats labels as `key=value`, one per line. */
export const labelLines = (labels: Labels): string =>
  Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join('\n')

/** Returns the label patch for the edited lines (null removes a label), or the first invalid line. */
export function labelChanges(
  before: Labels,
  lines: string,
): { readonly changes: Record<string, string | null> } | { readonly wrong: string } {
  const wanted = new Map<string, string>()
  for (const line of lines.split('\n').map((text) => text.trim())) {
    if (!line) continue
    const at = line.indexOf('=')
    // A comma looks like two labels, and rules could not name the value.
    if (at < 1 || line.includes(',')) return { wrong: line }
    wanted.set(line.slice(0, at).trim(), line.slice(at + 1).trim())
  }
  const gone = Object.keys(before).filter((key) => !wanted.has(key))
  const set = [...wanted].filter(([key, value]) => before[key] !== value)
  return { changes: Object.fromEntries([...gone.map((key) => [key, null] as const), ...set]) }
}
