<script lang="ts">
  import type { Component, Snippet } from 'svelte'
  import LoaderCircle from '@lucide/svelte/icons/loader-circle'

  interface Props {
    children?: Snippet
    kind?: 'primary' | 'plain' | 'danger' | 'quiet'
    icon?: Component<{ size?: number }>
    /** For buttons that show an icon alone. */
    label?: string
    type?: 'button' | 'submit'
    /** The id of the form it sends, when it stands outside. */
    form?: string
    href?: string
    /** Saves `href` as a file, so that an error response does not replace the console. */
    download?: boolean
    busy?: boolean
    disabled?: boolean
    pressed?: boolean
    small?: boolean
    onclick?: () => void
  }
  const {
    children,
    kind = 'plain',
    icon: Icon,
    label,
    type = 'button',
    form,
    href,
    download = false,
    busy = false,
    disabled = false,
    pressed,
    small = false,
    onclick,
  }: Props = $props()
  const size = $derived(small ? 14 : 15)
</script>

{#snippet inside()}
  {#if busy}<span class="spin"><LoaderCircle {size} /></span>{:else if Icon}<Icon {size} />{/if}
  {@render children?.()}
{/snippet}

{#if href}
  <a
    class={['button', kind, { small, bare: !children }]}
    {href}
    download={download ? '' : undefined}
    aria-label={label}
    title={label}
  >
    {@render inside()}
  </a>
{:else}
  <button
    class={['button', kind, { small, bare: !children }]}
    {type}
    {form}
    {onclick}
    disabled={disabled || busy}
    aria-busy={busy}
    aria-label={label}
    aria-pressed={pressed}
    title={label}
  >
    {@render inside()}
  </button>
{/if}

<style>
  .button {
    display: inline-flex;
    align-items: center;
    justify-content: center;
    gap: 0.45rem;
    height: 2rem;
    padding: 0 0.75rem;
    border: 1px solid transparent;
    border-radius: var(--radius-s);
    font-size: var(--size-m);
    font-weight: 530;
    white-space: nowrap;
    color: var(--text);
    transition:
      background 0.12s,
      border-color 0.12s;
  }
  .button:hover {
    text-decoration: none;
  }
  .small {
    height: 1.625rem;
    padding: 0 0.5rem;
    gap: 0.35rem;
    font-size: var(--size-s);
  }
  .bare {
    padding: 0;
    width: 2rem;
  }
  .small.bare {
    width: 1.625rem;
  }
  .plain {
    border-color: var(--line-strong);
    background: var(--surface);
    box-shadow: var(--shadow);
  }
  .plain:hover,
  .quiet:hover {
    background: var(--hover);
  }
  .quiet {
    color: var(--text-2);
  }
  .quiet:hover {
    color: var(--text);
  }
  .primary {
    background: var(--accent-fill);
    color: var(--on-accent);
    box-shadow: var(--shadow);
  }
  .primary:hover {
    background: var(--accent-fill-hover);
  }
  .danger {
    border-color: var(--line-strong);
    background: var(--surface);
    color: var(--bad);
    box-shadow: var(--shadow);
  }
  .danger:hover {
    background: var(--bad-soft);
    border-color: var(--bad);
  }
  [aria-pressed='true'] {
    background: var(--accent-soft);
    color: var(--accent);
  }
  button:disabled {
    opacity: 0.55;
    cursor: default;
  }
  .spin {
    animation: spin 0.9s linear infinite;
  }
</style>
