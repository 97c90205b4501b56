// Python tells 1 from 1.0, has integers of any size, and writes a bare NaN. Values therefore stay JSON text.

/** The JSON text of each member of an object. */
export type Members = Map<string, string>

function endOfString(json: string, start: number): number {
  for (let end = start; (end = json.indexOf('"', end + 1)) > 0;) {
    let escapes = 0
    while (json[end - 1 - escapes] === '\\') escapes++
    if (escapes % 2 === 0) return end
  }
  return json.length
}

/** Splits valid JSON text. Anything but an object has no members. */
export function membersOf(json: string, isWanted?: (key: string) => boolean): Members {
  const members: Members = new Map()
  if (!json.trimStart().startsWith('{')) return members
  let depth = 0
  let start = 0
  let key: string | undefined
  for (let at = 0; at < json.length; at++) {
    const char = json[at]
    if (char === '"') {
      const end = endOfString(json, at)
      key ??= json.slice(at + 1, end)
      at = end
    } else if (depth === 1 && char === ':') start = at + 1
    else if (depth === 1 && key !== undefined && (char === ',' || char === '}')) {
      if (key.includes('\\')) key = JSON.parse(`"${key}"`) as string
      if (isWanted?.(key) ?? true) members.set(key, json.slice(start, at).trim())
      key = undefined
    } else if (char === '{' || char === '[') depth++
    else if (char === '}' || char === ']') depth--
  }
  return members
}

/** Reverses `membersOf`, and leaves out the members without a text. */
export const objectText = (members: Iterable<readonly [string, string | undefined]>): string =>
  `{${[...members].flatMap(([key, text]) => (text ? `${JSON.stringify(key)}:${text}` : [])).join()}}`

/** Returns the text at a path such as `optimizer.lr`. A key that has a dot itself takes precedence. */
export function textAt(members: Members, path: string): string | undefined {
  let found = members.get(path)
  for (let dot = path.indexOf('.'); !found && dot >= 0; dot = path.indexOf('.', dot + 1)) {
    const inner = members.get(path.slice(0, dot))
    if (inner) found = textAt(membersOf(inner), path.slice(dot + 1))
  }
  return found
}
