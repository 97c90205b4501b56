import { z } from 'zod'
import { t } from '../../messages/about.ts'

const List = z.array(z.object({ name: z.string(), version: z.string(), licence: z.string() }))
export type Dependency = z.infer<typeof List>[number]

/** Loads and searches the list of shipped packages that the build generates. */
export class Dependencies {
  all = $state.raw<readonly Dependency[]>()
  problem = $state('')
  words = $state('')

  /** The packages whose name or licence contains every search word. */
  readonly found = $derived.by(() => {
    const words = this.words.toLowerCase().split(/\s+/).filter(Boolean)
    return (this.all ?? []).filter(({ name, licence }) => {
      const text = `${name} ${licence}`.toLowerCase()
      return words.every((word) => text.includes(word))
    })
  })

  async load(): Promise<void> {
    try {
      const response = await fetch('/dependencies.json')
      if (!response.ok) throw new Error(`HTTP ${response.status}`)
      this.all = List.parse(await response.json())
    } catch (error) {
      this.problem = t.loadFailed(error instanceof Error ? error.message : String(error))
    }
  }
}
