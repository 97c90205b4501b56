<script lang="ts">
  import { untrack } from 'svelte'
  import type { IdentityProvider } from '../../../contract/cluster/identity.ts'
  import type { FieldError } from '../../../contract/api/problem-schema.ts'
  import { getConsole } from '../../app/context.ts'
  import { providerFields as f, providers as p } from '../../messages/security.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { fieldsOf, hintOf, type ProviderKind, secretIn, settingsFrom, textsOf } from './providers.ts'

  interface Props {
    kind: ProviderKind
    /** The one to change; undefined: a new one. */
    provider: IdentityProvider | undefined
    close: () => void
  }
  const { kind, provider, close }: Props = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => provider)
  const texts = $state(untrack(() => textsOf(kind, before)))
  let name = $state(before?.name ?? '')
  let errors = $state.raw<readonly FieldError[]>([])
  const errorAt = (key: string) => errors.find(({ pointer }) => pointer.split('/')[1] === key)?.message

  async function save(): Promise<string | undefined> {
    const made = settingsFrom(kind, texts, before?.settings)
    errors = 'errors' in made ? made.errors : []
    // What belongs to no field of the form is said below them.
    const isShown = ({ pointer }: FieldError) =>
      fieldsOf[kind].some(({ key }) => pointer.split('/')[1] === key)
    if ('errors' in made) return errors.find((error) => !isShown(error))?.message ?? ''
    const secret = secretIn(texts)
    const body = { settings: made.settings, ...(secret ? { secret } : {}) }
    await api.call('identityProviders.put', { params: { provider: name.trim() }, body })
    notices.good(p.saved(name.trim()))
    return undefined
  }
</script>

<FormDialog
  title={before ? p.editOne(before.name) : kind === 'ldap' ? p.addLdap : p.addOidc}
  {close}
  {save}
  lacking={!name.trim()}
>
  {#if !before}
    <Field label={f.name} at="/path/provider" hint={f.nameHint}>
      {#snippet children(control)}<input {...control} bind:value={name} autocapitalize="none" />{/snippet}
    </Field>
  {/if}
  {#each fieldsOf[kind] as { key, is, choices, optional = false } (key)}
    {@const hint = is === 'secret' && !before ? undefined : hintOf(key)}
    <Field label={f[key]} {...hint ? { hint } : {}} error={errorAt(key)} {optional}>
      {#snippet children(control)}
        {#if choices}
          <select {...control} bind:value={texts[key]}>
            {#each choices as one (one)}<option>{one}</option>{/each}
          </select>
        {:else if is === 'area'}<textarea {...control} rows="3" bind:value={texts[key]}></textarea>
        {:else if is === 'secret'}
          <input {...control} type="password" autocomplete="new-password" bind:value={texts[key]} />
        {:else}<input {...control} bind:value={texts[key]} autocapitalize="none" />{/if}
      {/snippet}
    </Field>
  {/each}
</FormDialog>
