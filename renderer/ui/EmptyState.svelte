<script lang="ts">
  import type { Component, Snippet } from 'svelte'
  import CodeBlock from './CodeBlock.svelte'

  interface Props {
    title: string
    children?: Snippet
    /** The command or code that creates the missing content. */
    command?: string | undefined
    actions?: Snippet
    /** Whether this replaces a whole page, so that the title is the page heading. */
    page?: boolean
    icon?: Component<{ size?: number; strokeWidth?: number }>
  }
  const { title, children, command, actions, page = false, icon: Icon }: Props = $props()
</script>

<svelte:head>
  {#if page}<title>{title} · Submarine</title>{/if}
</svelte:head>

<div class="empty">
  {#if Icon}<span class="icon"><Icon size={22} strokeWidth={1.6} /></span>{/if}
  <svelte:element this={page ? 'h1' : 'h2'}>{title}</svelte:element>
  {#if children}<div class="text">{@render children()}</div>{/if}
  {#if command}<CodeBlock code={command} />{/if}
  {#if actions}<div class="actions">{@render actions()}</div>{/if}
</div>

<style>
  .empty {
    display: grid;
    justify-items: center;
    gap: 0.5rem;
    padding: 3rem 1.5rem;
    text-align: center;
  }
  .icon {
    display: grid;
    place-items: center;
    width: 2.75rem;
    height: 2.75rem;
    margin-bottom: 0.25rem;
    border-radius: 50%;
    background: var(--accent-soft);
    color: var(--accent);
  }
  .text {
    max-width: 30rem;
    color: var(--text-2);
  }
  .actions {
    display: flex;
    gap: 0.5rem;
    margin-top: 0.75rem;
  }
</style>
