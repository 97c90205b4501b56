<script lang="ts">
  import { type CredentialField, credentialSets, type Storage } from '../../../contract/kinds/storage.ts'
  import { getConsole } from '../../app/context.ts'
  import { credentialNames, t } from '../../messages/storages.ts'
  import Choice from '../../ui/Choice.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'

  const { storage, close }: { storage: Storage; close: () => void } = $props()
  const { api, notices } = getConsole()
  const sets = $derived(credentialSets[storage.type])
  // The last field is the one in which the sets of a type differ.
  const options = $derived(sets.map((set, at) => ({ key: String(at), title: credentialNames[set.at(-1)!] })))
  let method = $state('0')
  let form = $state<Partial<Record<CredentialField, string>>>({})
  const needed = $derived(sets[Number(method)] ?? [])
  const fieldOf = (name: CredentialField) => ({
    label: credentialNames[name],
    ...(name !== 'user' && name !== 'access_key' && { type: 'password' as const }),
  })
  const fields = $derived(Object.fromEntries(needed.map((name) => [name, fieldOf(name)])))

  async function save(): Promise<undefined> {
    const { id } = storage
    // Pasted keys often end in a space, but a password may really contain one.
    const body = Object.fromEntries(
      needed.map((name) => [name, name === 'password' ? form[name] : form[name]?.trim()]),
    )
    await api.call('storages.login', { params: { storage: id }, body })
    notices.good(t.loggedInTo(id))
  }
</script>

<FormDialog
  title={t.logInTo(storage.id)}
  verb={t.logIn}
  {close}
  {save}
  lacking={needed.some((name) => !form[name])}
>
  <p style:overflow-wrap="anywhere">{t.loginHint(storage.url)}</p>
  {#if options.length > 1}
    <div><Choice label={t.method} {options} current={method} select={(key) => (method = key)} /></div>
  {/if}
  <TextFields bind:form {fields} />
</FormDialog>
