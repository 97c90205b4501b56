<script lang="ts">
  import { permits } from '../../../contract/api/permission.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/volumes.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import FileBrowser from '../../ui/files/FileBrowser.svelte'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import RichText from '../../ui/RichText.svelte'
  import { sentence } from '../../ui/sentence.ts'
  import Time from '../../ui/Time.svelte'
  import { kindTitles } from '../index.ts'
  import { volumeSource } from './source.ts'

  const { id }: { id: string } = $props()
  const { api, router, notices, login } = getConsole()
  const reading = new Reading(() => api.call('volumes.get', { params: { volume: id } }))
  void reading.refresh()
  const volume = $derived(reading.value)
  const conflict = $derived(Number(router.query('conflict')) || undefined)
  const mayDelete = $derived(
    !!login.actor && !!volume && permits(login.actor, 'volume:delete', { ...volume, belongsToTeam: true }),
  )
  const parent = $derived(
    conflict
      ? { title: id, href: href('volumes', undefined, { volume: id }) }
      : { title: kindTitles.volumes, href: href('volumes') },
  )

  async function remove(copy: number) {
    const params = { volume: id, conflict: String(copy) }
    await notices.outcome(
      () => api.call('volumes.delete_conflict', { params }),
      t.conflictDeleted,
      t.conflictNotDeleted,
    )
    await reading.refresh()
  }
</script>

<PageHead title={conflict ? t.conflict(conflict) : id} {parent} />
{#if volume}
  <div class="stack">
    {#each conflict ? [] : volume.conflicts as copy (copy.id)}
      <Card>
        <div class="conflict">
          <p>
            {#if copy.files === null}
              <strong>{t.conflict(copy.id)}</strong> {t.conflictAwaited(copy.node)}
            {:else}
              <a href={href('volumes', undefined, { volume: id, conflict: String(copy.id) })}>
                {t.conflict(copy.id)}
              </a>
              {t.conflictSaved(copy.node)}
            {/if}
            {#if copy.warning}{sentence(copy.warning)}{/if}
          </p>
          {#if mayDelete}
            {const title = $derived(t.deleteConflict(copy.id))}
            <ConfirmButton
              verb={words.delete}
              label={title}
              {title}
              effect={t.deleteConflictEffect}
              act={() => remove(copy.id)}
            />
          {/if}
        </div>
      </Card>
    {/each}
    {#if !conflict && volume.synced_at}
      <p>
        <RichText text={t.syncedAt}>{#snippet time()}<Time at={volume.synced_at} />{/snippet}</RichText>
        {#if volume.has_newer_files}<strong>{t.hasNewerFiles}</strong>{/if}
        {#if volume.warning}{sentence(volume.warning)}{/if}
      </p>
    {/if}
    {#if volume.shared_path}
      <p>{t.sharedFiles(volume.shared_path)}</p>
    {:else}
      {#key conflict}
        <FileBrowser source={volumeSource(api, id, conflict)} label={volume.name}>
          {#snippet empty()}<EmptyState title={t.noFiles} />{/snippet}
        </FileBrowser>
      {/key}
    {/if}
  </div>
{:else}<Loading problem={reading.problem} />
{/if}

<style>
  .conflict {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: 1rem;
  }
</style>
