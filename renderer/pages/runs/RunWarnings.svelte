<script lang="ts">
  import TriangleAlert from '@lucide/svelte/icons/triangle-alert'
  import { type Run, warningTag } from '../../../contract/tracking/run.ts'
  import { t } from '../../messages/runs.ts'

  const { run }: { run: Run } = $props()
</script>

{#if run.tags[warningTag]}
  <section aria-label={t.warnings}>
    <TriangleAlert size={16} />
    <p class="plain-text">{run.tags[warningTag]}</p>
  </section>
{/if}

<style>
  section {
    display: flex;
    gap: 0.625rem;
    padding: 0.7rem 0.875rem;
    border-radius: var(--radius);
    background: var(--warn-soft);
    color: var(--warn);
  }
</style>
