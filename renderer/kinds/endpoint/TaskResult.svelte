<script lang="ts">
  import type { ModelInput } from '../../../contract/serving/requests.ts'
  import { readResult } from '../../../contract/serving/results.ts'
  import { t } from '../../messages/endpoints.ts'
  import Card from '../../ui/Card.svelte'
  import CopyButton from '../../ui/CopyButton.svelte'
  import Meter from '../../ui/Meter.svelte'
  import { parseJson } from './form.ts'
  import ImagePreview from './ImagePreview.svelte'

  const shownRows = 100
  const shownValues = 16
  const shownCharacters = 5000

  /** `text` is the body of the response to `input`. */
  const { text, input }: { text: string; input: ModelInput } = $props()
  const result = $derived(readResult(parseJson(text), input))
  const rows = $derived(result?.type === 'scores' ? result.rows.slice(0, shownRows) : [])
  /** A reranker may return logits, which have no natural scale. */
  const areProbabilities = $derived(rows.every(({ score }) => score !== null && score >= 0 && score <= 1))
  const raw = $derived(text.length > shownCharacters ? `${text.slice(0, shownCharacters)}…` : text)
</script>

<Card title={t.result}>
  {#snippet aside()}<CopyButton {text} what={t.rawResponse} />{/snippet}
  <div class="stack">
    {#if result?.type === 'text'}<p class="plain-text">{result.text || t.nothingFound}</p>
    {:else if result?.type === 'image'}<img src={result.url} alt={t.result} />
    {:else if result?.type === 'vector'}
      {const { values } = $derived(result)}
      <p>{t.dimensions(values.length)}</p>
      <p class="mono">
        [{values
          .slice(0, shownValues)
          .map((value) => value.toFixed(4))
          .join(', ')}{values.length > shownValues ? ', …' : ''}]
      </p>
    {:else if result}
      {#if input.file && rows.some(({ box }) => box)}<ImagePreview file={input.file} found={rows} />{/if}
      <ol class="stack">
        {#each rows as { label, score, mask }, at (at)}
          <li>
            <p><span class="plain-text">{label}</span><span class="number">{score?.toFixed(4)}</span></p>
            {#if areProbabilities}<Meter {label} value={score} text="" bare slim />{/if}
            {#if mask}<img src={mask} alt={label} />{/if}
          </li>
        {:else}<li>{t.nothingFound}</li>{/each}
      </ol>
    {/if}
    <details open={!result}>
      <summary>{t.rawResponse}</summary>
      <pre class="plain-text">{raw}</pre>
    </details>
  </div>
</Card>

<style>
  ol {
    max-width: 40rem;
    margin: 0;
    padding: 0;
    list-style: none;
  }
  li p {
    display: flex;
    justify-content: space-between;
    gap: 1rem;
  }
  img {
    max-width: 100%;
    max-height: 12rem;
    justify-self: start;
  }
  summary {
    color: var(--text-2);
    cursor: pointer;
  }
</style>
