<script lang="ts">
  import { t } from '../../messages/endpoints.ts'
  import ChatImages from './ChatImages.svelte'
  import type { Exchange } from './conversation.svelte.ts'

  const { model, exchange, isRunning }: { model: string; exchange: Exchange; isRunning: boolean } = $props()
  const { prompt, images, answer, reasoning, isTruncated } = $derived(exchange)
</script>

<div>
  <strong>{t.you}</strong>
  <ChatImages {images} />
  <p class="plain-text">{prompt}</p>
</div>
<div>
  <strong>{model}</strong>
  {#if reasoning}
    <details>
      <summary>{isRunning && !answer ? t.reasoningProgress(reasoning.length) : t.reasoning}</summary>
      <p class="plain-text">{reasoning.trimEnd()}</p>
    </details>
  {/if}
  {#if answer}<p class="plain-text">{answer}</p>{/if}
  {#if isTruncated}<p class="note">{answer ? t.truncated : t.truncatedReasoning}</p>
  {:else if !answer && !isRunning}<p class="note">{t.noAnswer}</p>
  {:else if !answer && !reasoning}<p class="note">{t.waiting}</p>{/if}
</div>

<style>
  details,
  .note {
    margin-block: 0.25rem;
    color: var(--text-2);
  }
  summary {
    width: fit-content;
    cursor: pointer;
  }
  details p {
    margin: 0.25rem;
    padding-inline-start: 0.75rem;
    border-inline-start: 2px solid var(--line-strong);
  }
</style>
