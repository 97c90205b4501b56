<script lang="ts">
  import KeyRound from '@lucide/svelte/icons/key-round'
  import type { Sharing } from '../../../contract/api/sharing.ts'
  import type { Secret } from '../../../contract/kinds/secret.ts'
  import { problemText } from '../../api/client.ts'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { secretKinds, t } from '../../messages/secrets.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Confirm from '../../ui/Confirm.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import RichText from '../../ui/RichText.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import SharingDialog from '../sharing/SharingDialog.svelte'
  import { sharingText } from '../sharing/sharing.ts'
  import SecretDialog from './SecretDialog.svelte'

  const { api, notices, login } = getConsole()
  const reading = new Reading(
    async () => (await api.call('secrets.list', { query: { page_size: 1000 } })).items,
  )
  let asked = $state.raw<{ what: 'set' | 'share' | 'delete'; secret?: Secret }>()
  onUrlAction({ new: () => (asked = { what: 'set' }) })
  const columns: Column<Secret>[] = [
    { key: 'id', title: t.secret, cell: id, by: (one) => one.id, grow: true },
    { key: 'kind', title: t.for, cell: kind, by: (one) => one.kind },
    { key: 'who', title: t.usedBy, cell: who },
    { key: 'now', title: t.now, cell: now },
    { key: 'set', title: t.set, cell: set, by: (one) => one.updated_at },
    { key: 'do', title: words.edit, cell: actions, quiet: true, end: true },
  ]
  const mine = (secret: Secret) => login.may('secrets.delete', secret)

  function close() {
    asked = undefined
    void reading.refresh()
  }
  async function share(secret: Secret, body: Sharing): Promise<string | undefined> {
    try {
      await api.call('secrets.share', { params: { secret: secret.id }, body })
      notices.good(t.sharingChanged(secret.id))
      return undefined
    } catch (error) {
      return problemText(error)
    }
  }
  async function remove({ id: name }: Secret) {
    await notices.outcome(
      () => api.call('secrets.delete', { params: { secret: name } }),
      t.deleted(name),
      t.notDeleted(name),
    )
  }
</script>

{#snippet id(one: Secret)}{one.id}{#if one.description}<small>{one.description}</small>{/if}{/snippet}
{#snippet kind(one: Secret)}{secretKinds[one.kind]}{#if one.principal}<small>{one.principal}</small
    >{/if}{/snippet}
{#snippet who(one: Secret)}{sharingText(one.sharing, one.team)}{/snippet}
{#snippet now({ used_by: all = [] }: Secret)}
  {#each all as { workload, name }, at (at)}
    {#if at},{/if}
    {#if workload}<a href={href('experiment', { id: workload })}>{name}</a>{:else}{name}{/if}
  {:else}–{/each}
{/snippet}
{#snippet set(one: Secret)}
  <RichText text={t.by} who={one.updated_by.replace(/^user:/, '')}>
    {#snippet time()}<Time at={one.updated_at} />{/snippet}
  </RichText>
{/snippet}
{#snippet actions(secret: Secret)}
  {#if mine(secret)}
    <span class="actions">
      <Button small label={`${t.replace} ${secret.id}`} onclick={() => (asked = { what: 'set', secret })}
        >{t.replace}</Button
      >
      <Button small label={`${t.share} ${secret.id}`} onclick={() => (asked = { what: 'share', secret })}
        >{t.share}</Button
      >
      <Button
        small
        kind="danger"
        label={`${words.delete} ${secret.id}`}
        onclick={() => (asked = { what: 'delete', secret })}>{words.delete}</Button
      >
    </span>
  {/if}
{/snippet}

<PageHead title={t.secrets} />
{#snippet add()}<Button onclick={() => (asked = { what: 'set' })}>{t.newSecret}</Button>{/snippet}
<List
  label={t.secrets}
  {reading}
  what={t.theSecrets}
  {columns}
  key={(one) => one.id}
  hint={t.hint}
  empty={t.noSecrets}
  icon={KeyRound}
  {add}
  follows="secret"
/>
{#if asked?.what === 'set'}<SecretDialog secret={asked.secret} {close} />{/if}
{#if asked?.what === 'share' && asked.secret}
  {@const secret = asked.secret}
  <SharingDialog
    name={secret.id}
    sharing={secret.sharing}
    levels={['run', 'admin']}
    save={(sharing) => share(secret, sharing)}
    {close}
  />
{/if}
{#if asked?.what === 'delete' && asked.secret}
  {@const secret = asked.secret}
  <Confirm open title={t.deleteOne(secret.id)} verb={words.delete} {close} confirm={() => remove(secret)}>
    {t.deleteEffect}
  </Confirm>
{/if}

<style>
  small {
    display: block;
    margin: 0;
  }
</style>
