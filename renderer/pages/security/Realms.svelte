<script lang="ts">
  import Ticket from '@lucide/svelte/icons/ticket'
  import type { KerberosSettings } from '../../../contract/cluster/kerberos.ts'
  import { getConsole } from '../../app/context.ts'
  import { kerberos as k, t } from '../../messages/security.ts'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import RealmDialog from './RealmDialog.svelte'

  type Realm = KerberosSettings['realms'][number]

  const { api, login } = getConsole()
  const reading = new Reading(async () => (await api.call('kerberos.get', {})).realms)
  const columns: Column<Realm>[] = [
    { key: 'realm', title: k.realm, text: (one) => one.realm, grow: true },
    { key: 'kdcs', title: k.servers, text: (one) => one.kdcs.join(', ') },
    { key: 'domains', title: k.domains, text: (one) => one.domains.join(', ') || '–' },
  ]

  async function remove({ realm: name }: Realm) {
    const { realms } = await api.call('kerberos.get', {})
    await api.call('kerberos.set', { body: { realms: realms.filter((one) => one.realm !== name) } })
  }
</script>

<List
  label={t.kerberos}
  {reading}
  {columns}
  key={(one) => one.realm}
  hint={k.hint}
  empty={k.none}
  icon={Ticket}
  follows="kerberos"
  readonly={!login.isAdmin}
  create={k.add}
  editable
  deletion={{ effect: k.removeEffect, run: remove }}
>
  {#snippet form(close, realm)}<RealmDialog {realm} {close} />{/snippet}
</List>
