<script lang="ts">
  import Save from '@lucide/svelte/icons/save'
  import Trash2 from '@lucide/svelte/icons/trash-2'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { taskName } from '../../../contract/workload/tasks.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/unsaved.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Confirm from '../../ui/Confirm.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import FileBrowser from '../../ui/files/FileBrowser.svelte'
  import { baseName } from '../../ui/files/source.ts'
  import { bytes } from '../../ui/format.ts'
  import { artifactSource } from './artifacts.ts'

  const { experiment }: { experiment: Experiment } = $props()
  const { api, cluster, login, notices, router } = getConsole()
  const all = $derived(
    experiment.tasks.flatMap((task) =>
      (task.unsaved ?? []).map((one) => ({ ...one, task, key: `${task.id}.${one.attempt}` })),
    ),
  )
  const shown = $derived(
    all.find(({ key }) => key === router.query('files')) ?? all.find(({ savable }) => savable) ?? all[0],
  )
  const key = $derived(shown?.key)
  const mayOpen = $derived(login.isAdmin || login.user === experiment.owner)
  const params = $derived({ experiment: experiment.id })
  const path = $derived(router.query('path'))
  const deletion = $derived(path ? t.deletePath(baseName(path).slice(0, 40)) : t.deleteAll)
  let isAsking = $state(false)

  function save() {
    void notices.outcome(
      async () => cluster.show(await api.call('experiments.save', { params })),
      t.saving,
      t.notSaved,
    )
  }

  async function remove() {
    if (!shown) return
    const query = { task: shown.task.id, attempt: shown.attempt, ...(path && { path }) }
    const request = async () => cluster.show(await api.call('experiments.delete_unsaved', { params, query }))
    await notices.outcome(request, t.deleted, t.notDeleted)
    router.setQuery({ path: undefined })
  }
</script>

{#if shown}
  <div class="head">
    {#if all.length > 1}
      <select
        aria-label={t.attempt}
        bind:value={() => key, (files) => router.setQuery({ files, path: undefined })}
      >
        {#each all as one (one.key)}<option value={one.key}>
            {t.attemptOf(taskName(one.task), one.attempt)}
          </option>{/each}
      </select>
    {/if}
    <p>
      <strong>{t.summary(shown.files, bytes(shown.bytes), shown.node_name)}</strong>
      {shown.savable ? t.savable : t.interrupted}
    </p>
    {#if mayOpen}
      {#if shown.savable}<Button
          kind="primary"
          icon={Save}
          busy={shown.in_progress === 'save'}
          onclick={save}
        >
          {t.save}
        </Button>{/if}
      <Button
        kind="danger"
        icon={Trash2}
        busy={shown.in_progress === 'delete'}
        onclick={() => (isAsking = true)}
      >
        {deletion}
      </Button>
    {/if}
  </div>
  {#if shown.cause}<p class="cause" role="alert">{t.cause(shown.cause)}</p>{/if}
  {#if mayOpen}
    {#key key}
      <FileBrowser
        source={artifactSource(api, experiment.id, shown.task.id, shown.attempt)}
        label={t.tab}
        version={shown.files}
      >
        {#snippet empty()}<EmptyState title={t.none} />{/snippet}
      </FileBrowser>
    {/key}
  {:else}<EmptyState title={t.onlyOwner} />{/if}
{/if}
<Confirm
  open={isAsking}
  title={deletion}
  verb={words.delete}
  close={() => (isAsking = false)}
  confirm={remove}
>
  {t.deleteEffect}
</Confirm>

<style>
  .head {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.5rem 0.75rem;
    margin-bottom: 0.75rem;
    color: var(--text-2);
  }
  .head p {
    flex: 1 1 20rem;
  }
  select {
    width: auto;
  }
  .cause {
    margin-bottom: 0.75rem;
    color: var(--bad);
    overflow-wrap: anywhere;
  }
</style>
