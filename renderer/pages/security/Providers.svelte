<script lang="ts">
  import Contact from '@lucide/svelte/icons/contact'
  import type { IdentityProvider } from '../../../contract/cluster/identity.ts'
  import { getConsole } from '../../app/context.ts'
  import { providers as p, t } from '../../messages/security.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import ProviderCheck from './ProviderCheck.svelte'
  import ProviderDialog from './ProviderDialog.svelte'
  import { addressOf } from './providers.ts'

  const { api } = getConsole()
  const reading = new Reading(
    async () => (await api.call('identityProviders.list', { query: { page_size: 1000 } })).items,
  )
  let checking = $state.raw<IdentityProvider>()
  const columns: Column<IdentityProvider>[] = [
    { key: 'name', title: words.name, cell: name, grow: true },
    { key: 'address', title: p.address, text: (one) => addressOf(one) },
  ]

  const remove = ({ name: provider }: IdentityProvider) =>
    api.call('identityProviders.delete', { params: { provider } })
</script>

{#snippet name(one: IdentityProvider)}
  {one.settings.title ?? one.name}
  <Badge>{p[one.settings.kind]}</Badge>
  {#if !one.settings.enabled}<Badge tone="warn">{p.off}</Badge>{/if}
{/snippet}
{#snippet actions(one: IdentityProvider)}
  <Button small label={p.checkOf(one.name)} onclick={() => (checking = one)}>{p.check}</Button>
{/snippet}

<List
  label={t.providers}
  {reading}
  {columns}
  key={(one) => one.name}
  hint={p.hint}
  empty={p.none}
  icon={Contact}
  follows="identity_provider"
  create={p.create}
  editable
  deletion={{ effect: p.removeEffect, run: remove }}
  {actions}
>
  {#snippet form(close, provider)}<ProviderDialog {provider} {close} />{/snippet}
</List>
{#if checking}<ProviderCheck provider={checking} close={() => (checking = undefined)} />{/if}
