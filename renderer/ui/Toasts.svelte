<script lang="ts">
  import { fly } from 'svelte/transition'
  import CircleCheck from '@lucide/svelte/icons/circle-check'
  import CircleX from '@lucide/svelte/icons/circle-x'
  import X from '@lucide/svelte/icons/x'
  import { t } from '../messages/ui.ts'
  import CopyButton from './CopyButton.svelte'
  import RichText from './RichText.svelte'
  import { lasting } from './motion.ts'
  import type { Notices } from '../state/notices.svelte.ts'
  import Button from './Button.svelte'

  const { notices }: { notices: Notices } = $props()
</script>

<div class="toasts" role="status" aria-live="polite">
  {#each notices.items as notice (notice.id)}
    <div class="toast" transition:fly={{ y: 12, duration: lasting(160) }}>
      <span class={notice.kind}>
        {#if notice.kind === 'good'}<CircleCheck size={16} />{:else}<CircleX size={16} />{/if}
      </span>
      <div class="words">
        <p><RichText text={notice.text} /></p>
        {#if notice.hint}<p class="hint"><RichText text={notice.hint} /></p>{/if}
      </div>
      {#if notice.undo}
        <Button small onclick={() => (void notice.undo?.(), notices.dismiss(notice.id))}>{t.undo}</Button>
      {:else if notice.kind === 'bad'}
        <CopyButton text={[notice.text, notice.hint].filter(Boolean).join('\n')} what={t.error} />
      {/if}
      <button type="button" aria-label={t.dismiss} onclick={() => notices.dismiss(notice.id)}>
        <X size={14} />
      </button>
    </div>
  {/each}
</div>

<style>
  .toasts {
    position: fixed;
    z-index: 20;
    right: 1.25rem;
    bottom: 2.75rem;
    display: grid;
    gap: 0.5rem;
    width: min(24rem, calc(100vw - 2.5rem));
  }
  .toast {
    display: flex;
    gap: 0.625rem;
    padding: 0.75rem;
    border: 1px solid var(--line);
    border-radius: 10px;
    background: var(--surface);
    box-shadow: var(--shadow-float);
  }
  .words {
    flex: 1;
    min-width: 0;
    overflow-wrap: anywhere;
  }
  .hint {
    color: var(--text-2);
  }
  .good,
  .bad {
    padding-top: 0.1rem;
    color: var(--good);
  }
  .bad {
    color: var(--bad);
  }
  button {
    align-self: start;
    padding: 0.2rem;
    color: var(--text-3);
  }
</style>
