<script lang="ts">
  import { t } from '../../messages/runs.ts'
  import Button from '../../ui/Button.svelte'

  /** A compact list of parameters or single metric values. */
  const { entries }: { entries: readonly (readonly [key: string, value: string])[] } = $props()
  const step = 300
  let limit = $state(18)
</script>

<dl>
  {#each entries.slice(0, limit) as [key, value] (key)}
    <div>
      <dt>{key}</dt>
      <dd class="mono">{value}</dd>
    </div>
  {/each}
</dl>
{#if entries.length > limit}
  <p>
    <Button small onclick={() => (limit += step)}>
      {t.showMore(Math.min(step, entries.length - limit))}
    </Button>
  </p>
{/if}

<style>
  dl {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(10rem, 1fr));
    gap: 0.6rem 1.25rem;
    overflow-wrap: anywhere;
  }
  dt {
    color: var(--text-3);
  }
</style>
