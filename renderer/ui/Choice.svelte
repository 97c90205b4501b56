<script lang="ts" generics="K extends string">
  import type { Component } from 'svelte'

  interface Props {
    label: string
    options: readonly { key: K; title: string; icon?: Component<{ size?: number }> }[]
    current: K
    select: (key: K) => void
    /** Icons alone; titles stay as accessible names. */
    compact?: boolean
  }
  const { label, options, current, select, compact = false }: Props = $props()
  const group = $props.id()
</script>

<div class="choice" role="radiogroup" aria-label={label}>
  {#each options as { key, title, icon: Icon } (key)}
    <label class={{ on: key === current, compact }} title={compact ? title : undefined}>
      <input
        class="visually-hidden"
        type="radio"
        name={group}
        value={key}
        checked={key === current}
        onchange={() => select(key)}
      />
      {#if Icon}<Icon size={14} />{/if}
      <span class={{ 'visually-hidden': compact }}>{title}</span>
    </label>
  {/each}
</div>

<style>
  .choice {
    display: inline-flex;
    flex-wrap: wrap;
    padding: 2px;
    border-radius: 7px;
    background: var(--track);
  }
  label {
    display: inline-flex;
    align-items: center;
    gap: 0.35rem;
    position: relative;
    height: 1.625rem;
    padding: 0 0.65rem;
    border-radius: 5px;
    font-size: var(--size-s);
    font-weight: 530;
    color: var(--text-2);
    cursor: pointer;
    white-space: nowrap;
  }
  .compact {
    padding: 0 0.45rem;
  }
  label:hover {
    color: var(--text);
  }
  .on {
    background: var(--surface);
    color: var(--text);
    box-shadow: var(--shadow);
  }
  label:has(:focus-visible) {
    outline: 2px solid var(--accent);
    outline-offset: 1px;
  }
</style>
