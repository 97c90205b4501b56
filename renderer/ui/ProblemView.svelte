<script lang="ts">
  import type { Snippet } from 'svelte'
  import TriangleAlert from '@lucide/svelte/icons/triangle-alert'
  import { t } from '../messages/ui.ts'
  import CopyButton from './CopyButton.svelte'
  import RichText from './RichText.svelte'

  interface Props {
    problem: { readonly message: string; readonly code?: string; readonly hint: string }
    /** Below the hint. */
    more?: Snippet
    actions?: Snippet
  }
  const { problem, more, actions }: Props = $props()
  const text = $derived(`${problem.message}${problem.code ? ` (${problem.code})` : ''}\n${problem.hint}`)
</script>

<div class="problem" role="alert">
  <TriangleAlert size={16} />
  <div>
    <p class="message">
      <RichText text={problem.message} />

      <CopyButton {text} what={t.error} />
    </p>
    <p class="hint"><RichText text={problem.hint} /></p>
    {@render more?.()}
    {#if actions}<div class="actions">{@render actions()}</div>{/if}
  </div>
</div>

<style>
  .problem {
    display: flex;
    gap: 0.625rem;
    padding: 0.7rem 0.875rem;
    border-radius: var(--radius);
    background: var(--bad-soft);
    color: var(--bad);
  }
  .problem > :global(svg) {
    margin-top: 0.1rem;
  }
  .message {
    font-weight: 550;
    overflow-wrap: anywhere;
  }
  .hint {
    color: var(--text-2);
  }
  .actions {
    display: flex;
    gap: 0.5rem;
    margin-top: 0.5rem;
  }
</style>
