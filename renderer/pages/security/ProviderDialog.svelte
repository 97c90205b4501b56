<script lang="ts">
  import { untrack } from 'svelte'
  import type { IdentityProvider } from '../../../contract/cluster/identity.ts'
  import type { FieldError } from '../../../contract/api/problem-schema.ts'
  import { getConsole } from '../../app/context.ts'
  import { providerFields as f, providers as p } from '../../messages/security.ts'
  import Choice from '../../ui/Choice.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import { fieldsOf, hintOf, type ProviderKind, secretIn, settingsFrom, textsOf } from './providers.ts'
  import { createOnly } from '../../../contract/api/resource-client.ts'

  interface Props {
    /** The provider to edit, or undefined to create one. */
    provider: IdentityProvider | undefined
    close: () => void
  }
  const { provider, close }: Props = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => provider)
  let kind = $state<ProviderKind>(before?.settings.kind ?? 'ldap')
  let texts = $state(untrack(() => textsOf(kind, before)))
  const kinds = (['ldap', 'oidc'] as const).map((key) => ({ key, title: p[key] }))
  let name = $state(before?.name ?? '')
  let errors = $state.raw<readonly FieldError[]>([])
  const errorAt = (key: string) => errors.find(({ pointer }) => pointer.split('/')[1] === key)?.message

  function select(chosen: ProviderKind) {
    kind = chosen
    texts = textsOf(kind, undefined)
    errors = []
  }

  async function save(): Promise<string | undefined> {
    const made = settingsFrom(kind, texts, before?.settings)
    errors = 'errors' in made ? made.errors : []
    // Errors that belong to no field are shown below the form.
    const isShown = ({ pointer }: FieldError) =>
      fieldsOf[kind].some(({ key }) => pointer.split('/')[1] === key)
    if ('errors' in made) return errors.find((error) => !isShown(error))?.message ?? ''
    const secret = secretIn(texts)
    const body = { settings: made.settings, ...(secret ? { secret } : {}) }
    await api.call('identityProviders.put', {
      params: { provider: name.trim() },
      body,
      headers: before ? {} : createOnly,
    })
    notices.good(p.saved(name.trim()))
    return undefined
  }
</script>

<FormDialog title={before ? p.editOne(before.name) : p.create} {close} {save} lacking={!name.trim()}>
  {#if !before}
    <div><Choice label={p.protocol} options={kinds} current={kind} {select} /></div>
    <TextField label={f.name} at="/path/provider" hint={f.nameHint} bind:value={name} />
  {/if}
  {#each fieldsOf[kind] as { key, is, choices, optional = false } (key)}
    {const hint = $derived(is === 'secret' && !before ? undefined : hintOf(key))}
    <TextField
      label={f[key]}
      {hint}
      error={errorAt(key)}
      {optional}
      options={choices?.map((one) => [one, one])}
      rows={is === 'area' ? 3 : undefined}
      {...is === 'secret' ? { type: 'password', autocomplete: 'new-password' } : {}}
      bind:value={texts[key]}
    />
  {/each}
</FormDialog>
