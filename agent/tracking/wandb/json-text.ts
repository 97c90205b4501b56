// Python tells 1 from 1.0, has integers of any size, and writes a bare NaN. Values therefore stay JSON text.

/** The JSON text of each member of an object. */
export type Members = Map<string, string>

/** Splits valid JSON text. Anything but an object has no members. */
export function membersOf(json: string): Members {
  const members: Members = new Map()
  if (!json.trimStart().startsWith('{')) return members
  let depth = 0
  let start = json.indexOf('{') + 1
  let colon = 0
  for (let at = 0; at < json.length; at++) {
    const char = json[at]
    if (char === '"') for (at++; at < json.length && json[at] !== '"'; at++) at += Number(json[at] === '\\')
    else if (depth === 1 && char === ':') colon = at
    else if (depth === 1 && colon && (char === ',' || char === '}')) {
      members.set(JSON.parse(json.slice(start, colon)) as string, json.slice(colon + 1, at).trim())
      start = at + 1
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
