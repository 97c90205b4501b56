<script lang="ts">
  import Package from '@lucide/svelte/icons/package'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { isFinal } from '../../../contract/workload/states.ts'
  import { taskName } from '../../../contract/workload/tasks.ts'
  import { getConsole } from '../../app/context.ts'
  import RegisterDialog from '../../kinds/model/RegisterDialog.svelte'
  import { t } from '../../messages/experiments.ts'
  import { t as models } from '../../messages/models.ts'
  import { t as unsaved } from '../../messages/unsaved.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import DeleteDialog from '../../ui/DeleteDialog.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import FileBrowser from '../../ui/files/FileBrowser.svelte'
  import { bytes } from '../../ui/format.ts'
  import RichText from '../../ui/RichText.svelte'
  import Time from '../../ui/Time.svelte'
  import { asked } from './actions.ts'
  import { artifactSource, literalPattern, outputRef } from './artifacts.ts'
  import DeleteOutputs from './DeleteOutputs.svelte'
  import { href } from '../../app/routes.ts'

  /** `isInFlow` is set on the page of a sweep or a pipeline, which has its own button to delete by pattern. */
  const { experiment, isInFlow = false }: { experiment: Experiment; isInFlow?: boolean } = $props()
  const { api, router, login } = getConsole()
  let outputs = $state<string>()
  let toDelete = $state<{ task: string; path: string }>()
  const { tasks } = $derived(experiment)
  const task = $derived(
    tasks.find((one) => [one.id, taskName(one)].includes(router.query('task'))) ??
      tasks.find(({ artifacts }) => artifacts?.files) ??
      tasks[0]!,
  )
  const id = $derived(task.id)
  const saved = $derived(task.artifacts)
  // Listing a running task syncs it. Reading again after every sync would therefore never end.
  const version = $derived(
    `${task.attempt} ${task.state} ${isFinal(task.state) ? task.resource_version : ''}`,
  )
  const mayDelete = $derived(isFinal(task.state) && login.may('experiments.delete', asked(experiment)))

  // A link from the inputs of another experiment has a path that may start with a task name.
  $effect(() => {
    const input = router.query('input')
    if (!input) return
    const [first, ...rest] = input.split('/')
    const named = tasks.length > 1 ? tasks.find((one) => taskName(one) === first) : undefined
    router.setQuery({ input: undefined, task: named?.id, path: named ? rest.join('/') : input })
  })
</script>

{#if tasks.length > 1 || saved?.files}
  <div class="head">
    {#if tasks.length > 1}
      <select aria-label={t.task} bind:value={() => id, (task) => router.turnTo({ task })}>
        {#each tasks as one (one.id)}<option value={one.id}>{taskName(one)}</option>{/each}
      </select>
    {/if}
    {#if saved?.files}
      <span>{t.fileTotals(saved.files, bytes(saved.bytes))}</span>
      {#if task.unsaved?.some(({ savable }) => savable)}<Badge tone="warn">{unsaved.incomplete}</Badge>{/if}
      {#if saved.saved_at}<span>{t.lastSaved} <Time at={saved.saved_at} relative /></span>{/if}
      <span class="replicas">
        {#if saved.on_storage}{t.onStorage}
        {:else if saved.copies === 0}<Badge tone="warn">{t.noReplica}</Badge>
        {:else if saved.copies < 2}<Badge tone="warn" title={t.oneReplicaHint}>{t.oneReplica}</Badge>
        {:else}{t.replicaCount(saved.copies)}{/if}
      </span>
    {/if}
    {#if mayDelete && !isInFlow}<DeleteOutputs {experiment} />{/if}
  </div>
{/if}
{#key id}
  <FileBrowser
    source={artifactSource(api, experiment.id, id)}
    label={t.artifacts}
    {version}
    live={task.state === 'Running'}
    remove={mayDelete ? (path) => (toDelete = { task: id, path }) : undefined}
  >
    {#snippet empty()}
      <EmptyState
        title={isFinal(task.state) ? t.noFiles : t.noFilesYet}
        icon={Package}
        command="torch.save(model.state_dict(), '/output/model.pt')"
      >
        <RichText text={t.output} />
      </EmptyState>
    {/snippet}
    {#snippet footer(path)}
      <p>
        {#if login.may('experiments.create')}<Button
            small
            href={href('newExperiment', undefined, { input: outputRef(experiment, task, path) })}
          >
            {t.useAsInput}
          </Button>{/if}
        {#if login.may('models.register')}<Button
            small
            onclick={() => (outputs = outputRef(experiment, task, path))}
          >
            {models.create}
          </Button>{/if}
      </p>
    {/snippet}
  </FileBrowser>
{/key}
{#if toDelete}
  <DeleteDialog
    targets={[
      { kind: 'outputs', ref: experiment.id, task: toDelete.task, paths: [literalPattern(toDelete.path)] },
    ]}
    name={toDelete.path}
    close={() => (toDelete = undefined)}
  />
{/if}
{#if outputs}<RegisterDialog {outputs} close={() => (outputs = undefined)} />{/if}

<style>
  .head {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.5rem 1.25rem;
    margin-bottom: 0.75rem;
    color: var(--text-2);
  }
  select {
    width: auto;
  }
  p {
    padding: 0.5rem 1rem;
    border-top: 1px solid var(--line);
    font-size: var(--size-s);
    color: var(--text-3);
    overflow-wrap: anywhere;
  }
</style>
