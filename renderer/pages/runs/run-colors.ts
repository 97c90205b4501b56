// Remembers the color of each run in this browser, so that it is the same on every page.
import { attempt } from '../../state/drafts.ts'

const storageKey = 'submarine.run-colors'
const palette = 30
const maxRemembered = 500

const saved = attempt(() => JSON.parse(localStorage.getItem(storageKey) ?? '') as [string, number][])
const known = new Map(Array.isArray(saved) ? saved : [])

/** Returns the color of each ID. A color changes only if an earlier ID of the list has the same one. */
export function colorsOf(ids: readonly string[]): number[] {
  const taken = new Set(ids.flatMap((id) => known.get(id) ?? []))
  const used = new Set<number>()
  const colors = ids.map((id) => {
    const own = known.get(id)
    const color = own === undefined || (used.has(own) && taken.size < palette) ? nextColor(taken) : own
    if (color !== own) known.delete(id)
    known.set(id, color)
    taken.add(color)
    used.add(color)
    return color
  })
  attempt(() => localStorage.setItem(storageKey, JSON.stringify([...known].slice(-maxRemembered))))
  return colors
}

/** Colors are given out in turn, because runs that were seen one after the other are often compared later. */
function nextColor(taken: ReadonlySet<number>): number {
  const last = [...known.values()].at(-1) ?? -1
  const inTurn = Array.from({ length: palette }, (_, step) => (last + 1 + step) % palette)
  return inTurn.find((color) => !taken.has(color)) ?? inTurn[0]!
}
