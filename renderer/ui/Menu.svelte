<script lang="ts">
  import type { Component, Snippet } from 'svelte'

  /** A button that shows further buttons and links. They stay mounted, because they may contain dialogs. */
  interface Props {
    title: string
    label?: string
    icon: Component<{ size?: number }>
    children: Snippet
  }
  const { title, label, icon: Icon, children }: Props = $props()
  let button: HTMLElement
  let items: HTMLElement
  let place = $state<string>()

  /** The position is fixed, so that a scrolling parent does not clip the list. */
  function open() {
    const { top, bottom, left, right } = button.getBoundingClientRect()
    const y = top > innerHeight * 0.7 ? `bottom:${innerHeight - top + 4}px` : `top:${bottom + 4}px`
    place = `${y};${left < 200 ? `left:${left}px` : `right:${Math.max(4, innerWidth - right)}px`}`
  }

  function clicked({ target }: Event) {
    if (!place || !(target instanceof Element) || button.contains(target)) return
    if (!items.contains(target)) place = undefined
    else if (target.closest('.button')) close()
  }

  /** A dialog returns the focus to the element that had it, which must be visible. */
  function close() {
    if (place && items.contains(document.activeElement)) button.focus()
    place = undefined
  }
</script>

<svelte:window
  onclickcapture={clicked}
  onkeydown={({ key }) => key === 'Escape' && close()}
  onresize={close}
/>

<button
  type="button"
  aria-label={label}
  aria-expanded={!!place}
  bind:this={button}
  onclick={() => (place ? close() : open())}
>
  <Icon size={15} /><span>{title}</span>
</button>
<div class={['items', { open: place }]} style={place} bind:this={items}>{@render children()}</div>

<style>
  button:has(+ .items:not(:has(:global(*)))) {
    display: none;
  }
  button {
    display: inline-flex;
    align-items: center;
    gap: 0.45rem;
    max-width: 100%;
    height: 2rem;
    padding: 0 0.625rem;
    border-radius: var(--radius-s);
    font-weight: 530;
    color: var(--text-2);
  }
  button:is(:hover, [aria-expanded='true']) {
    background: var(--hover);
    color: var(--text);
  }
  span {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .items {
    position: fixed;
    z-index: 20;
  }
  .items:not(.open) > :global(:not(dialog)) {
    display: none;
  }
  .open {
    display: grid;
    min-width: 12rem;
    padding: 0.25rem;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--surface);
    box-shadow: var(--shadow-float);
  }
  .open > :global(.button.button) {
    justify-content: flex-start;
    border-color: transparent;
    box-shadow: none;
  }
</style>
