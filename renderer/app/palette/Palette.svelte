<script lang="ts">
  import './palette.css'
  import { onMount, tick } from 'svelte'
  import Search from '@lucide/svelte/icons/search'
  import { t } from '../../messages/palette.ts'
  import { getConsole } from '../context.ts'
  import { type Command, commandsFor, type CommandHandlers } from './commands.ts'
  import { find } from './find.ts'
  import { markdownOf } from './markdown.ts'
  import { recent, used } from './recent.ts'
  import { words } from '../../messages/words.ts'

  interface Props {
    showShortcuts: () => void
    close: () => void
  }
  const { showShortcuts, close }: Props = $props()
  const { api, cluster, notices, preferences, router, login } = getConsole()
  const id = $props.id()
  const before = recent()
  let dialog: HTMLDialogElement
  let list = $state<HTMLElement>()
  let text = $state('')
  let at = $state(0)
  // The commands are computed once on opening, so that live updates do not move the selection.
  const handlers: CommandHandlers = {
    may: (route, asked) => login.may(route, asked),
    choose: (what, value) => preferences.choose(what, value),
    speak: (language) => (preferences.language = language),
    copyPage: () => void copyPage(),
    logOut: () => void login.logOut().catch((error: unknown) => notices.bad(words.notLoggedOut, error)),
    showShortcuts: () => showShortcuts(),
  }
  let all = $state.raw(commandsFor(cluster.nodes, cluster.experiments, handlers))
  const found = $derived(find(all, text, before))

  onMount(async () => {
    dialog.showModal()
    const { partCommands, resourceCommands, withKeywords } = await import('./parts.ts')
    const { page, params } = router.place ?? {}
    const here = page === 'experiment' ? cluster.experiment(params?.['id'] ?? '') : undefined
    all = [...all.map(withKeywords), ...partCommands(handlers, here)]
    all = [...all, ...(await resourceCommands(api))]
  })

  async function copyPage() {
    const page = document.getElementById('page')
    if (!page) return
    try {
      await navigator.clipboard.writeText(markdownOf(page))
      notices.good(t.pageCopied)
    } catch (error) {
      notices.bad(t.pageNotCopied, error)
    }
  }

  function run(command: Command | undefined) {
    if (!command) return
    used(command.key)
    close()
    if ('go' in command.does) router.go(command.does.go)
    else command.does.run()
  }

  async function key(event: KeyboardEvent) {
    if (event.key === 'Enter' && !event.isComposing) {
      event.preventDefault()
      return run(found[at])
    }
    const step = { ArrowDown: 1, ArrowUp: -1, PageDown: 8, PageUp: -8 }[event.key]
    if (!step || !found.length) return
    event.preventDefault()
    const next = at + step
    at =
      Math.abs(step) > 1
        ? Math.max(0, Math.min(found.length - 1, next))
        : (next + found.length) % found.length
    await tick()
    list?.querySelector('[aria-selected="true"]')?.scrollIntoView({ block: 'nearest' })
  }
</script>

<dialog
  class="palette"
  aria-label={t.open}
  bind:this={dialog}
  onclose={close}
  onclick={(event) => event.target === dialog && close()}
>
  <div class="ask">
    <Search size={16} />
    <input
      role="combobox"
      aria-label={t.find}
      aria-expanded="true"
      aria-autocomplete="list"
      aria-controls={id}
      aria-activedescendant={found.length ? `${id}-${at}` : undefined}
      placeholder={t.find}
      autocomplete="off"
      spellcheck="false"
      bind:value={text}
      oninput={() => (at = 0)}
      onkeydown={key}
    />
  </div>
  <ul {id} role="listbox" aria-label={t.open} bind:this={list}>
    {#each found as command, index (command.key)}
      <!-- The search field keeps the focus and handles the keyboard. -->
      <!-- svelte-ignore a11y_click_events_have_key_events -->
      <li
        id="{id}-{index}"
        role="option"
        aria-selected={index === at}
        onclick={() => run(command)}
        onpointermove={() => (at = index)}
      >
        <span class="title">{command.title}</span>
        <span class="kind">{!text && before.includes(command.key) ? t.recent : command.kind}</span>
      </li>
    {/each}
  </ul>
  <p role="status" class={{ 'visually-hidden': found.length }}>
    {found.length ? t.found(found.length) : t.nothing}
  </p>
</dialog>
