<script lang="ts" generics="T">
  import type { Snippet } from 'svelte'
  import { t as runs } from '../messages/runs.ts'
  import { t } from '../messages/ui.ts'
  import Button from './Button.svelte'

  /** Renders the first `size` items, and a button that adds as many again. */
  interface Props {
    items: readonly T[]
    size: number
    children: Snippet<[shown: readonly T[]]>
  }
  const { items, size, children }: Props = $props()
  let batches = $state(1)
  const limit = $derived(batches * size)
</script>

{@render children(items.slice(0, limit))}
{#if items.length > limit}
  <p class="toolbar muted">
    <Button small onclick={() => batches++}>{runs.showMore(Math.min(size, items.length - limit))}</Button>
    {t.rowsShown(limit, items.length)}
  </p>
{/if}
