<script lang="ts">
  import type { HubImport } from '../../../contract/serving/hub.ts'
  import { totalBytes } from '../../../contract/serving/memory.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/endpoints.ts'
  import { bytes } from '../../ui/format.ts'
  import { Reading } from '../../ui/read.svelte.ts'
  import { sentence } from '../../ui/sentence.ts'
  import { inFormWords } from '../../ui/without-commands.ts'

  /** Says whether a model on the hub fits, without downloading its weights. `model` is the name that it would get. */
  const { model, request }: { model: string; request: HubImport } = $props()
  const { api } = getConsole()
  const afterTypingMs = 700
  const text = $derived(JSON.stringify({ ...request, dry_run: true }))
  const reading = $derived.by(() => {
    const body = JSON.parse(text) as HubImport
    return new Reading(() => api.call('models.import', { params: { model }, body }))
  })
  const { value, problem } = $derived(reading)
  $effect(() => {
    const current = reading
    const timer = setTimeout(() => void current.refresh(), afterTypingMs)
    return () => clearTimeout(timer)
  })
</script>

<div role="status" class={{ bad: problem, good: value?.fit }}>
  {#if problem}
    {problem.errors?.map(({ message }) => sentence(message)).join(' ') ?? problem.message}
    {inFormWords(problem.hint)}
  {:else if value?.fit}
    {const { runtime, memory, notes } = $derived(value.fit)}
    {t.fits(bytes(totalBytes(memory.gpu ?? memory.host)), !!memory.gpu, runtime)}
    {t.downloadSize(bytes(value.total_bytes))}
    {#each notes as note (note.message)}<p>{inFormWords(sentence(note))}</p>{/each}
  {:else if value}{t.fitUnknown} {value.total_bytes ? t.downloadSize(bytes(value.total_bytes)) : ''}
  {:else}{t.checkingFit(request.source.slice('hf://'.length))}{/if}
</div>

<style>
  div {
    padding: 0.5rem 0.75rem;
    border-radius: var(--radius-s);
    background: var(--sunken);
    color: var(--text);
  }
  .good {
    background: var(--good-soft);
  }
  .bad {
    background: var(--bad-soft);
  }
</style>
