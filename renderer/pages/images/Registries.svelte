<script lang="ts">
  import KeyRound from '@lucide/svelte/icons/key-round'
  import type { Registry } from '../../../contract/cluster/images.ts'
  import { getConsole } from '../../app/context.ts'
  import { registries, t } from '../../messages/images.ts'
  import Badge from '../../ui/Badge.svelte'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import RichText from '../../ui/RichText.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import RegistryDialog from './RegistryDialog.svelte'

  const { api, login } = getConsole()
  const reading = new Reading(
    async () => (await api.call('registries.list', { query: { page_size: 1000 } })).items,
  )
  const columns: Column<Registry>[] = [
    { key: 'host', title: registries.registry, text: (row) => row.host, grow: true },
    { key: 'user', title: registries.userName, text: (row) => row.user ?? registries.anonymous },
    { key: 'trust', title: registries.tls, cell: trust },
    { key: 'added', title: registries.added, cell: added },
  ]

  const remove = ({ host }: Registry) => api.call('registries.remove', { params: { host } })
</script>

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

<List
  label={t.registries}
  {reading}
  {columns}
  key={(row) => row.host}
  hint={registries.hint}
  empty={registries.none}
  icon={KeyRound}
  follows="registry"
  readonly={!login.may('registries.add')}
  create={registries.add}
  deletion={{ effect: registries.removeEffect, run: remove }}
>
  {#snippet form(close)}<RegistryDialog
      hosts={reading.value?.map(({ host }) => host) ?? []}
      {close}
    />{/snippet}
</List>
