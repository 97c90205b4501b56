<script lang="ts" generics="K extends string">
  import type { Snippet } from 'svelte'

  interface Props {
    label: string
    tabs: readonly { key: K; title: string; note?: string | undefined }[]
    current: K
    select: (key: K) => void
    /** The content of the current tab. */
    children: Snippet
  }
  const { label, tabs, current, select, children }: Props = $props()
  const panel = $props.id()
  let bar: HTMLElement

  function move(event: KeyboardEvent) {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key]
    const at = tabs.findIndex((tab) => tab.key === current)
    const next =
      event.key === 'Home'
        ? tabs[0]
        : event.key === 'End'
          ? tabs.at(-1)
          : step
            ? tabs.at((at + step) % tabs.length)
            : undefined
    if (!next) return
    event.preventDefault()
    select(next.key)
    bar.querySelector<HTMLElement>(`[data-key="${next.key}"]`)?.focus()
  }
</script>

<!-- The tabs inside are the focusable elements. -->
<div class="tabs" role="tablist" aria-label={label} tabindex="-1" bind:this={bar} onkeydown={move}>
  {#each tabs as tab (tab.key)}
    <button
      type="button"
      role="tab"
      data-key={tab.key}
      aria-selected={tab.key === current}
      aria-controls={panel}
      tabindex={tab.key === current ? 0 : -1}
      onclick={() => select(tab.key)}
    >
      {tab.title}{#if tab.note}<span class="note number" aria-hidden="true">{tab.note}</span>{/if}
    </button>
  {/each}
</div>
<div id={panel} role="tabpanel" aria-label={tabs.find(({ key }) => key === current)?.title}>
  {@render children()}
</div>

<style>
  .tabs {
    display: flex;
    gap: 1.375rem;
    margin-bottom: 1.125rem;
    border-bottom: 1px solid var(--line);
    overflow-x: auto;
  }
  button {
    position: relative;
    padding: 0.45rem 0 0.55rem;
    font-weight: 530;
    color: var(--text-2);
    white-space: nowrap;
  }
  button:hover {
    color: var(--text);
  }
  button[aria-selected='true'] {
    color: var(--text);
  }
  button[aria-selected='true']::after {
    content: '';
    position: absolute;
    inset: auto 0 0;
    height: 2px;
    border-radius: 1px;
    background: var(--accent);
  }
  button:focus-visible {
    outline-offset: -2px;
  }
  .note {
    margin-left: 0.4rem;
    font-size: var(--size-s);
    font-weight: 450;
    color: var(--text-3);
  }
</style>
