/** Returns a safe file name for a task ID. */
export function taskKey(task: string): string {
  return encodeURIComponent(task).replaceAll('.', '%2E')
}

/** Returns a safe file name that identifies an attempt on this node. */
export function attemptKey(task: string, attempt: number): string {
  return `${taskKey(task)}.${attempt}`
}

/** Returns the attempt of a key, or undefined if the key is invalid. */
export function parseKey(key: string): { task: string; attempt: number } | undefined {
  const match = /^([^.]+)\.(\d+)$/.exec(key)
  if (!match?.[1]) return undefined
  try {
    return { task: decodeURIComponent(match[1]), attempt: Number(match[2]) }
  } catch {
    return undefined
  }
}
