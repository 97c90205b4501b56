<script lang="ts">
  import LoaderCircle from '@lucide/svelte/icons/loader-circle'
  import type { ProblemError } from '../../contract/api/problem.ts'
  import { t } from '../messages/ui.ts'
  import ProblemView from './ProblemView.svelte'

  /** Stands in for data that is still loading, or that failed to load with `problem`. */
  const { problem }: { problem?: ProblemError } = $props()
</script>

{#if problem}<ProblemView {problem} />
{:else}<p role="status"><LoaderCircle size={15} />{t.loading}</p>{/if}

<style>
  p {
    display: flex;
    align-items: center;
    justify-content: center;
    gap: 0.5rem;
    padding: 3rem 1rem;
    color: var(--text-3);
    /* The delay avoids a flash when the data loads quickly. */
    animation: appear 0.2s 0.25s both;
  }
  p :global(svg) {
    animation: spin 0.9s linear infinite;
  }
  @keyframes appear {
    from {
      opacity: 0;
    }
  }
</style>
