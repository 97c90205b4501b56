<script lang="ts">
  import { untrack } from 'svelte'
  import Download from '@lucide/svelte/icons/download'
  import Package from '@lucide/svelte/icons/package'
  import { urlOf } from '../../../contract/api/client.ts'
  import type { Artifact, Experiment } from '../../../contract/api/objects.ts'
  import { routes } from '../../../contract/api/routes.ts'
  import { isFinal } from '../../../contract/workload/states.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/experiments.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import CopyButton from '../../ui/CopyButton.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import { bytes, short } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import RichText from '../../ui/RichText.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import { artifactsOf, fileName } from './artifacts.ts'

  const { experiment }: { experiment: Experiment } = $props()
  const { api } = getConsole()
  const reading = new Reading(() => artifactsOf(api, experiment.id))
  const files = $derived(reading.value ?? [])

  // Another version of the experiment: a task may have ended, or a second copy may have been made.
  const version = $derived(experiment.resource_version)
  $effect(() => {
    if (version >= 0) untrack(() => void reading.refresh())
  })

  const address = ({ task, path }: Artifact) =>
    urlOf(routes['experiments.artifact'], { params: { experiment: experiment.id, task, path } })

  const all: Column<Artifact>[] = [
    { key: 'path', title: t.file, cell: path, by: (file) => file.path, grow: true },
    { key: 'task', title: t.task, cell: task, by: (file) => file.task },
    { key: 'bytes', title: words.size, cell: size, by: (file) => file.bytes, end: true },
    { key: 'sha256', title: t.digest, cell: digest },
    { key: 'copies', title: t.replicas, cell: copies, by: (file) => file.copies },
    { key: 'get', title: t.download, cell: get, end: true, quiet: true },
  ]
  const columns = $derived(all.filter(({ key }) => key !== 'task' || experiment.tasks.length > 1))
</script>

{#snippet path(file: Artifact)}<a href={address(file)} download={fileName(file.path)}>{file.path}</a
  >{/snippet}
{#snippet task(file: Artifact)}{file.task}{/snippet}
{#snippet size(file: Artifact)}<span title={t.bytes(file.bytes)}>{bytes(file.bytes)}</span>{/snippet}
{#snippet digest(file: Artifact)}
  <code title={file.sha256}>{short(file.sha256)}</code><CopyButton
    text={file.sha256}
    what={t.digestOf(file.path)}
  />
{/snippet}
{#snippet copies(file: Artifact)}
  {#if file.copies < 2}<Badge tone="warn" title={t.oneReplicaHint}>{t.oneReplica}</Badge>
  {:else}{t.replicaCount(file.copies)}{/if}
{/snippet}
{#snippet get(file: Artifact)}
  <a class="get" href={address(file)} download={fileName(file.path)} aria-label={t.downloadFile(file.path)}
    ><Download size={15} /></a
  >
{/snippet}

{#if reading.problem}
  <ProblemView problem={reading.problem}>
    {#snippet actions()}<Button small onclick={() => void reading.refresh()}>{words.retry}</Button>{/snippet}
  </ProblemView>
{/if}
{#if files.length}
  <Card flush
    ><Table
      label={t.artifacts}
      rows={files}
      {columns}
      key={(file) => `${file.task}/${file.attempt}/${file.path}`}
    /></Card
  >
{:else if reading.value}
  <Card>
    <EmptyState title={isFinal(experiment.state) ? t.noFiles : t.noFilesYet} icon={Package}>
      <RichText text={t.output} />
    </EmptyState>
  </Card>
{:else if !reading.problem}<Loading what={t.readingArtifacts} />{/if}

<style>
  .get {
    display: inline-grid;
    place-items: center;
    width: 1.75rem;
    height: 1.75rem;
    border-radius: 5px;
    color: var(--text-2);
  }
  .get:hover {
    background: var(--track);
    color: var(--text);
  }
</style>
