<script lang="ts">
  import type { Reason } from '../../../contract/api/reason.ts'
  import RichText from '../../ui/RichText.svelte'
  import { sentence } from '../../ui/sentence.ts'

  const { warnings = [] }: { warnings?: readonly Reason[] | undefined } = $props()
</script>

{#each warnings as warning, at (at)}<p role="note"><RichText text={sentence(warning)} /></p>{/each}

<style>
  p {
    margin: 0;
    padding: 0.5rem 0.75rem;
    border-radius: var(--radius-s);
    background: var(--warn-soft);
    overflow-wrap: anywhere;
  }
</style>
