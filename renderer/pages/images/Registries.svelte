<script lang="ts">
  import KeyRound from '@lucide/svelte/icons/key-round'
  import type { Registry } from '../../../contract/cluster/images.ts'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { getConsole } from '../../app/context.ts'
  import { registries, t } from '../../messages/images.ts'
  import { words } from '../../messages/words.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import RichText from '../../ui/RichText.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import RegistryDialog from './RegistryDialog.svelte'

  const { api, notices, login } = getConsole()
  const reading = new Reading(
    async () => (await api.call('registries.list', { query: { page_size: 1000 } })).items,
  )
  let making = $state(false)
  const mayChange = $derived(login.may('registries.add'))
  onUrlAction({ new: () => (making = true) })
  const columns = $derived<Column<Registry>[]>([
    { key: 'host', title: registries.registry, cell: host, grow: true },
    { key: 'user', title: registries.userName, cell: user },
    { key: 'trust', title: registries.tls, cell: trust },
    { key: 'added', title: registries.added, cell: added },
    ...(mayChange ? [{ key: 'do', title: words.remove, cell: take, quiet: true, end: true }] : []),
  ])

  async function remove(name: string) {
    await notices.outcome(
      () => api.call('registries.remove', { params: { host: name } }),
      registries.removed(name),
      t.notRemoved(name),
    )
    await reading.refresh()
  }
  function closed() {
    making = false
    void reading.refresh()
  }
</script>

{#snippet host(row: Registry)}{row.host}{/snippet}
{#snippet user(row: Registry)}{row.user ?? registries.anonymous}{/snippet}
{#snippet trust({ ca, insecure }: Registry)}
  {#if insecure}<Badge tone="warn">{registries.unverified}</Badge>{:else}{ca
      ? registries.customCa
      : registries.publicCas}{/if}
{/snippet}
{#snippet added(row: Registry)}
  <RichText text={registries.by} who={row.added_by.replace(/^user:/, '')}>
    {#snippet time()}<Time at={row.added_at} />{/snippet}
  </RichText>
{/snippet}
{#snippet take(row: Registry)}
  <ConfirmButton
    verb={words.remove}
    label={`${words.remove} ${row.host}`}
    title={registries.removeOne(row.host)}
    effect={registries.removeEffect}
    act={() => remove(row.host)}
  />
{/snippet}

{#snippet add()}<Button onclick={() => (making = true)}>{registries.add}</Button>{/snippet}
<List
  label={t.registries}
  {reading}
  what={registries.loading}
  {columns}
  key={(row) => row.host}
  hint={registries.hint}
  empty={registries.none}
  command={mayChange ? 'submarine registry add registry.lab:5000' : undefined}
  icon={KeyRound}
  add={mayChange ? add : undefined}
  follows="registry"
/>
{#if making}<RegistryDialog close={closed} />{/if}
