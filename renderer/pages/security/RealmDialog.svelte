<script lang="ts">
  import { untrack } from 'svelte'
  import { KerberosSettings } from '../../../contract/cluster/kerberos.ts'
  import { fieldErrors } from '../../../contract/api/problem-schema.ts'
  import { getConsole } from '../../app/context.ts'
  import { kerberos as k, policy as p } from '../../messages/security.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import { listFrom } from './policy.ts'
  import { words } from '../../messages/words.ts'

  type Realm = KerberosSettings['realms'][number]

  /** `realm` is the one to edit, or undefined to create one. */
  const { realm, close }: { realm: Realm | undefined; close: () => void } = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => realm)
  let name = $state(before?.realm ?? '')
  let kdcs = $state(before?.kdcs.join(' ') ?? '')
  let domains = $state(before?.domains.join(' ') ?? '')

  async function save(): Promise<string | undefined> {
    const { realms } = await api.call('kerberos.get', {})
    const made = { realm: name.trim(), kdcs: listFrom(kdcs), domains: listFrom(domains) }
    const others = realms.filter((one) => one.realm !== made.realm)
    if (!before && others.length < realms.length) return words.exists(made.realm)
    const checked = KerberosSettings.safeParse({ realms: [...others, made] })
    if (!checked.success) return fieldErrors(checked.error)[0]?.message ?? ''
    await api.call('kerberos.set', { body: checked.data })
    notices.good(k.saved(made.realm))
    return undefined
  }
</script>

<FormDialog
  title={before ? p.editOne(before.realm) : k.add}
  {close}
  {save}
  lacking={!name.trim() || !kdcs.trim()}
>
  {#if !before}
    <TextField label={k.realm} hint={k.realmHint} bind:value={name} />
  {/if}
  <TextField label={k.servers} hint={k.serversHint} bind:value={kdcs} />
  <TextField label={k.domains} hint={k.domainsHint} optional bind:value={domains} />
</FormDialog>
