const key = 'submarine.recent'
const maxRecent = 12

/** Keys of the commands used last on this machine, the newest first. */
export function recent(): readonly string[] {
  try {
    const found: unknown = JSON.parse(localStorage.getItem(key) ?? '[]')
    return Array.isArray(found) ? found.filter((one) => typeof one === 'string') : []
  } catch {
    return []
  }
}

export function used(command: string): void {
  try {
    const all = [command, ...recent().filter((one) => one !== command)].slice(0, maxRecent)
    localStorage.setItem(key, JSON.stringify(all))
  } catch {
    // Storage may be forbidden: nothing is remembered then.
  }
}
