<script lang="ts">
  import type { Snippet } from 'svelte'

  interface Props {
    children: Snippet
    title?: string
    aside?: Snippet
    /** Tables and lists reach the card's edges. */
    flush?: boolean
  }
  const { children, title, aside, flush = false }: Props = $props()
  const id = $props.id()
</script>

<section class="card" aria-labelledby={title ? id : undefined}>
  {#if title}
    <header>
      <h2 {id}>{title}</h2>
      {@render aside?.()}
    </header>
  {/if}
  <div class={['body', { flush }]}>{@render children()}</div>
</section>

<style>
  .card {
    min-width: 0;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--surface);
    box-shadow: var(--shadow);
  }
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: 0.25rem 0.75rem;
    min-height: 2.75rem;
    padding: 0.5rem var(--gap) 0;
  }
  .body {
    padding: 0.625rem var(--gap) var(--gap);
  }
  .card > .body:first-child {
    padding-top: var(--gap);
  }
  .body.flush,
  .card > .body.flush:first-child {
    padding: 0.25rem 0 0;
    overflow-x: auto;
    border-radius: 0 0 var(--radius) var(--radius);
  }
</style>
