import { untrack } from 'svelte'
import { getConsole } from './context.ts'

/**
 * Runs the handler named by the `do` query parameter (such as `?do=drain`), which the command palette sets.
 * Call this during component initialisation.
 */
export function onUrlAction(actions: Readonly<Record<string, () => void>>): void {
  const { router } = getConsole()
  const page = untrack(() => router.place?.page)
  $effect(() => {
    // The previous page is still mounted while the next one loads.
    if (router.place?.page !== page) return
    const does = actions[router.query('do')]
    if (!does) return
    untrack(() => {
      router.setQuery({ do: undefined })
      does()
    })
  })
}
