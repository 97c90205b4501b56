<script lang="ts">
  import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
  import { memoryText, type MemoryUse } from '../../../contract/serving/memory.ts'
  import { t } from '../../messages/endpoints.ts'
  import Card from '../../ui/Card.svelte'
  import Facts from '../../ui/Facts.svelte'
  import RichText from '../../ui/RichText.svelte'
  import { sentence } from '../../ui/sentence.ts'

  const { endpoint }: { endpoint: Endpoint } = $props()
  const { revisions, stable_revision, revision, context_tokens } = $derived(endpoint)
  const shown = $derived(revisions.find((one) => one.revision === (stable_revision ?? revision)))
  const names = { weights: t.weights, kv_cache: t.kvCache, prompt_cache: t.promptCache, overhead: t.overhead }
  const factOf = (name: string, use?: MemoryUse) => (use ? [{ name, value: memoryText(use, names) }] : [])
  const facts = $derived([
    ...factOf(t.eachGpu, shown?.memory?.gpu),
    ...factOf(t.hostMemory, shown?.memory?.host),
    ...(context_tokens ? [{ name: t.contextLength, value: t.contextTokens(context_tokens) }] : []),
  ])
</script>

{#if shown?.memory}
  <Card title={t.memoryEstimate}>
    <div class="stack">
      <Facts {facts} />
      {#each shown.notes ?? [] as note (note.message)}<p><RichText text={sentence(note)} /></p>{/each}
    </div>
  </Card>
{/if}
