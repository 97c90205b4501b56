import { untrack } from 'svelte'
import { getConsole } from './context.ts'

/**
 * The command palette asks a page for something by its address, `?do=drain`; what is opened there says what comes of it.
 * To be called as a component is made.
 */
export function onUrlAction(actions: Readonly<Record<string, () => void>>): void {
  const { router } = getConsole()
  $effect(() => {
    const does = actions[router.query('do')]
    if (!does) return
    untrack(() => {
      router.setQuery({ do: undefined })
      does()
    })
  })
}
