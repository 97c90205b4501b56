<script lang="ts">
  import { ignoredData } from '../../../contract/workload/ignored-data.ts'
  import { t } from '../../messages/new-experiment.ts'
  import type { PickedFolder } from './folder.ts'

  /** Names the ignored files of a picked directory that a run may need. */
  const { folder }: { folder: PickedFolder | undefined } = $props()
  const groups = $derived(ignoredData(folder?.skippedPaths ?? []))
  const named = $derived(groups.slice(0, 4).map(({ name }) => name))
</script>

{#if groups[0]}
  <p role="status">
    {t.ignoredData(named.join(', '), groups.length - named.length, groups[0].rule)}
  </p>
{/if}

<style>
  p {
    padding: 0.4rem 0.75rem;
    border-radius: var(--radius-s);
    background: var(--warn-soft);
    overflow-wrap: anywhere;
  }
</style>
