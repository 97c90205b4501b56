<script lang="ts">
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { codeTask } from '../../../contract/api/routes/files.ts'
  import { lockFile } from '../../../contract/kernels/kernel.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/code-changes.ts'
  import Card from '../../ui/Card.svelte'
  import CopyButton from '../../ui/CopyButton.svelte'
  import FileBrowser from '../../ui/files/FileBrowser.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { artifactSource } from './artifacts.ts'

  /** Shows the files that an experiment ran, and the exact versions of its packages. */
  const { experiment }: { experiment: Experiment } = $props()
  const { api } = getConsole()
  const id = $derived(experiment.id)
  const hasLock = $derived(
    !!experiment.started_at &&
      Object.values(experiment.spec.roles).some(({ kernels }) => kernels?.some(({ build }) => build)),
  )
  const reading = $derived(hasLock ? api.call('experiments.lock', { params: { experiment: id } }) : undefined)
</script>

{#if experiment.spec.code?.upload}
  {#key id}
    <FileBrowser source={artifactSource(api, id, codeTask)} label={t.code} parameter="code">
      {#snippet empty()}<p class="muted">{t.noCode}</p>{/snippet}
    </FileBrowser>
  {/key}
{/if}
{#if reading}
  {#await reading then { lock }}
    <Card title={t.packages}>
      {#snippet aside()}{#if lock}<CopyButton text={lock} what={lockFile} />{/if}{/snippet}
      {#if lock}<pre>{lock}</pre>{:else}<p class="muted">{t.noLock}</p>{/if}
    </Card>
  {:catch error}<ProblemView problem={problemFrom(error)} />{/await}
{/if}

<style>
  pre {
    font-size: 0.78125rem;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
