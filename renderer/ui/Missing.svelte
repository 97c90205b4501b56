<script lang="ts">
  import type { Snippet } from 'svelte'
  import { getConsole } from '../app/context.ts'
  import { href } from '../app/routes.ts'
  import { t } from '../messages/trash.ts'
  import { findInTrash } from '../pages/trash/find.ts'
  import Button from './Button.svelte'
  import EmptyState from './EmptyState.svelte'

  /** Explains a link that leads nowhere. `children` are shown unless the object is in the user's trash. */
  const { kind, id, children }: { kind: string; id: string; children: Snippet } = $props()
  const { api } = getConsole()
</script>

{#await findInTrash(api, kind, id) then entry}
  {#if entry}
    <EmptyState page={kind === 'experiment'} title={t.wasDeleted(entry.name)}>
      {t.hint}
      {#snippet actions()}<Button kind="primary" href={href('trash')}>{t.open}</Button>{/snippet}
    </EmptyState>
  {:else}{@render children()}{/if}
{/await}
