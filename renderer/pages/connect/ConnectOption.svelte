<script lang="ts">
  import type { Snippet } from 'svelte'

  interface Props {
    title: string
    why: string
    children: Snippet
  }
  const { title, why, children }: Props = $props()
  const id = $props.id()
</script>

<section aria-labelledby={id}>
  <h2 {id}>{title}</h2>
  <p>{why}</p>
  {@render children()}
</section>

<style>
  section {
    display: grid;
    align-content: start;
    justify-items: start;
    gap: 0.75rem;
    padding: 1.25rem;
    border: 1px solid var(--line);
    border-radius: 12px;
    background: var(--surface);
    box-shadow: var(--shadow);
  }
  p {
    color: var(--text-2);
  }
</style>
