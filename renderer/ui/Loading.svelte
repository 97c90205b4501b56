<script lang="ts">
  import LoaderCircle from '@lucide/svelte/icons/loader-circle'
  import { t } from '../messages/ui.ts'

  const { what }: { what: string } = $props()
</script>

<p role="status"><LoaderCircle size={15} />{t.loading(what)}</p>

<style>
  p {
    display: flex;
    align-items: center;
    justify-content: center;
    gap: 0.5rem;
    padding: 3rem 1rem;
    color: var(--text-3);
    /* What comes at once needs no announcement. */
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
  @keyframes spin {
    to {
      rotate: 360deg;
    }
  }
</style>
