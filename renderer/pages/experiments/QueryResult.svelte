<script lang="ts">
  import Download from '@lucide/svelte/icons/download'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { sqlResultFile } from '../../../contract/data/sql.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/datasets.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import FilePreview from '../../ui/files/FilePreview.svelte'
  import { viewOf } from '../../ui/files/source.ts'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import { artifactSource } from './artifacts.ts'

  /** Shows the query of an sql experiment, and the first rows of its result. */
  const { experiment }: { experiment: Experiment } = $props()
  const { api } = getConsole()
  const id = $derived(experiment.id)
  // A query that fails can leave a partial file.
  const task = $derived(
    experiment.tasks.find(({ state, artifacts }) => state === 'Succeeded' && artifacts)?.id,
  )
  const source = $derived(task ? artifactSource(api, id, task) : undefined)
  const reading = $derived(source && new Reading(() => viewOf(source, sqlResultFile)))
  $effect(() => void reading?.refresh())
  const file = $derived(reading?.value?.file)
</script>

<Card title={t.sql} flush>
  {#snippet aside()}
    {#if source && file}
      <Button small icon={Download} href={source.fileUrl(file)} download>{t.downloadResult}</Button>
    {/if}
  {/snippet}
  <div style:padding="0 var(--gap) 0.5rem"><CodeBlock code={experiment.spec.query ?? ''} /></div>
  {#if source && file}<FilePreview {file} {source} />
  {:else if reading?.problem}<ProblemView problem={reading.problem} />{/if}
</Card>
