<script lang="ts">
  import '@xterm/xterm/css/xterm.css'
  import { untrack } from 'svelte'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/terminal.ts'
  import Button from '../../ui/Button.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { forget, type Place, terminalAt } from './terminals.ts'

  const { place, name }: { place: Place; name: string } = $props()
  const { api, preferences } = getConsole()
  let count = $state(0)
  const terminal = $derived((void count, untrack(() => terminalAt(api, place))))
  let screen: HTMLElement
  let after = $state<HTMLElement>()

  $effect(() => {
    const shown = terminal
    return untrack(() => shown.show(screen))
  })
  $effect(() => {
    void preferences.chosen.theme
    terminal.paint()
    const dark = matchMedia('(prefers-color-scheme: dark)')
    const paint = () => terminal.paint()
    dark.addEventListener('change', paint)
    return () => dark.removeEventListener('change', paint)
  })

  const said = $derived.by(() => {
    if (terminal.status === 'opening') return t.opening
    if (terminal.status === 'broken') return t.broken
    if (terminal.status === 'open') return t.connected
    const { reason, exit_code: code } = terminal.end ?? {}
    return reason?.message ?? (code ? t.endedWith(code) : t.ended)
  })

  function key(event: KeyboardEvent) {
    if (event.key !== 'F6' || !event.ctrlKey) return
    event.preventDefault()
    after?.querySelector('button')?.focus()
  }

  function reopen() {
    forget(place)
    count++
  }
</script>

{#if terminal.problem}<ProblemView problem={terminal.problem} />{/if}
<section class="terminal" aria-label={t.ofTask(name)}>
  <!-- The terminal handles all keys except the shortcut that moves the focus out of it. -->
  <div class="paper line" role="presentation" bind:this={screen} onkeydowncapture={key}></div>
  <footer bind:this={after}>
    <span role="status">{said}</span>
    <span class="space"></span>
    {#if terminal.status === 'ended'}
      <Button small onclick={reopen}>{t.again}</Button>
    {:else}
      <span class="hint">{t.leave}</span>
      <Button small kind="quiet" onclick={() => terminal.close()}>{t.end}</Button>
    {/if}
  </footer>
</section>

<style>
  .terminal {
    display: flex;
    flex-direction: column;
    flex: 1;
    min-height: 0;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--surface);
    overflow: hidden;
  }
  .terminal:focus-within {
    border-color: var(--accent);
  }
  .paper {
    flex: 1;
    min-height: 0;
    margin: 0.625rem 0.25rem 0.25rem 0.75rem;
  }
  .paper :global(.screen) {
    height: 100%;
  }
  footer {
    display: flex;
    align-items: center;
    gap: 0.75rem;
    padding: 0.35rem 0.5rem 0.35rem 0.75rem;
    border-top: 1px solid var(--line);
    font-size: var(--size-s);
    color: var(--text-2);
  }
  .space {
    flex: 1;
  }
  .hint {
    color: var(--text-3);
  }
</style>
