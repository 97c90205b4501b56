<script lang="ts">
  import Contact from '@lucide/svelte/icons/contact'
  import type { IdentityProvider } from '../../../contract/cluster/identity.ts'
  import { getConsole } from '../../app/context.ts'
  import { providers as p, removal, t } from '../../messages/security.ts'
  import { words } from '../../messages/words.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import ProviderCheck from './ProviderCheck.svelte'
  import ProviderDialog from './ProviderDialog.svelte'
  import { addressOf, type ProviderKind } from './providers.ts'

  const { admin: _ }: { admin: boolean } = $props()
  const { api, notices } = getConsole()
  const reading = new Reading(
    async () => (await api.call('identityProviders.list', { query: { page_size: 1000 } })).items,
  )
  let editing = $state.raw<{ kind: ProviderKind; provider?: IdentityProvider }>()
  let checking = $state.raw<IdentityProvider>()
  const columns: Column<IdentityProvider>[] = [
    { key: 'name', title: words.name, cell: name, grow: true },
    { key: 'address', title: p.address, cell: address },
    { key: 'do', title: words.actions, cell: actions, quiet: true, end: true },
  ]

  async function remove({ name: provider }: IdentityProvider) {
    await notices.outcome(
      () => api.call('identityProviders.delete', { params: { provider } }),
      removal.done(provider),
      t.updateFailed(provider),
    )
    await reading.refresh()
  }
  function closed() {
    editing = undefined
    void reading.refresh()
  }
</script>

{#snippet name(one: IdentityProvider)}
  {one.settings.title ?? one.name}
  <Badge>{p[one.settings.kind]}</Badge>
  {#if !one.settings.enabled}<Badge tone="warn">{p.off}</Badge>{/if}
{/snippet}
{#snippet address(one: IdentityProvider)}{addressOf(one)}{/snippet}
{#snippet actions(one: IdentityProvider)}
  <span class="actions">
    <Button small label={p.checkOf(one.name)} onclick={() => (checking = one)}>{p.check}</Button>
    <Button
      small
      label={p.editOne(one.name)}
      onclick={() => (editing = { kind: one.settings.kind, provider: one })}>{words.edit}</Button
    >
    <ConfirmButton
      verb={words.remove}
      label={removal.button(one.name)}
      title={removal.title(one.name)}
      effect={p.removeEffect}
      act={() => remove(one)}
    />
  </span>
{/snippet}

{#snippet add()}
  <Button onclick={() => (editing = { kind: 'ldap' })}>{p.addLdap}</Button>
  <Button onclick={() => (editing = { kind: 'oidc' })}>{p.addOidc}</Button>
{/snippet}
<List
  label={t.providers}
  {reading}
  what={p.loading}
  {columns}
  key={(one) => one.name}
  hint={p.hint}
  empty={p.none}
  command="submarine identity-provider set campus --file campus.yaml"
  icon={Contact}
  {add}
  follows="identity_provider"
/>
{#if editing}<ProviderDialog kind={editing.kind} provider={editing.provider} close={closed} />{/if}
{#if checking}<ProviderCheck provider={checking} close={() => (checking = undefined)} />{/if}
