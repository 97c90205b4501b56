/** The processors on which the agent runs, by Node's names. */
export const architectures = ['x64', 'arm64'] as const
export type Architecture = (typeof architectures)[number]

/** Parses the name of an architecture. Throws if the agent does not run on it. */
export function architectureOf(name: string): Architecture {
  const found = architectures.find((one) => one === name)
  if (!found) throw new Error(`The agent does not run on ${name}. Use x64 or arm64.`)
  return found
}
