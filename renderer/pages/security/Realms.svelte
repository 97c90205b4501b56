<script lang="ts">
  import Ticket from '@lucide/svelte/icons/ticket'
  import type { KerberosSettings } from '../../../contract/cluster/kerberos.ts'
  import { getConsole } from '../../app/context.ts'
  import { kerberos as k, policy as p, removal, t } from '../../messages/security.ts'
  import { words } from '../../messages/words.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Button from '../../ui/Button.svelte'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import RealmDialog from './RealmDialog.svelte'

  type Realm = KerberosSettings['realms'][number]

  const { admin }: { admin: boolean } = $props()
  const { api, notices } = getConsole()
  const reading = new Reading(async () => (await api.call('kerberos.get', {})).realms)
  let editing = $state.raw<Realm | 'new'>()
  const columns = $derived<Column<Realm>[]>([
    { key: 'realm', title: k.realm, cell: realm, grow: true },
    { key: 'kdcs', title: k.servers, cell: kdcs },
    { key: 'domains', title: k.domains, cell: domains },
    ...(admin ? [{ key: 'do', title: words.edit, cell: change, quiet: true, end: true }] : []),
  ])

  async function remove({ realm: name }: Realm) {
    const forget = async () => {
      const { realms } = await api.call('kerberos.get', {})
      await api.call('kerberos.set', { body: { realms: realms.filter((one) => one.realm !== name) } })
    }
    await notices.outcome(forget, removal.done(name), t.updateFailed(name))
    await reading.refresh()
  }
  function closed() {
    editing = undefined
    void reading.refresh()
  }
</script>

{#snippet realm(one: Realm)}{one.realm}{/snippet}
{#snippet kdcs(one: Realm)}{one.kdcs.join(', ')}{/snippet}
{#snippet domains(one: Realm)}{one.domains.join(', ') || '–'}{/snippet}
{#snippet change(one: Realm)}
  <span class="actions">
    <Button small label={p.editOne(one.realm)} onclick={() => (editing = one)}>{words.edit}</Button>
    <ConfirmButton
      verb={words.remove}
      label={removal.button(one.realm)}
      title={removal.title(one.realm)}
      effect={k.removeEffect}
      act={() => remove(one)}
    />
  </span>
{/snippet}

{#snippet add()}<Button onclick={() => (editing = 'new')}>{k.add}</Button>{/snippet}
<List
  label={t.kerberos}
  {reading}
  what={k.loading}
  {columns}
  key={(one) => one.realm}
  hint={k.hint}
  empty={k.none}
  command={admin ? 'submarine kerberos set LAB.EXAMPLE --kdc kdc.lab.example' : undefined}
  icon={Ticket}
  add={admin ? add : undefined}
  follows="kerberos"
/>
{#if editing}<RealmDialog realm={editing === 'new' ? undefined : editing} close={closed} />{/if}
