<script lang="ts">
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/settings.ts'
  import { t as words } from '../../messages/login.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'

  const { close }: { close: () => void } = $props()
  const { notices, login } = getConsole()
  let old = $state('')
  let chosen = $state('')
  let again = $state('')
  const short = $derived(chosen !== '' && chosen.length < 10)
  const differs = $derived(again !== '' && again !== chosen)

  async function save(): Promise<string | undefined> {
    try {
      await login.choosePassword(old, chosen)
    } catch (error) {
      if (problemFrom(error).code === 'bad_credentials') return t.wrongPassword
      throw error
    }
    notices.good(t.passwordChanged)
    return undefined
  }
</script>

<FormDialog
  title={t.changePassword}
  {save}
  {close}
  verb={words.setPassword}
  lacking={!old || chosen.length < 10 || again !== chosen}
>
  <Field label={t.currentPassword}>
    {#snippet children(control)}
      <input {...control} type="password" autocomplete="current-password" bind:value={old} />
    {/snippet}
  </Field>
  <Field label={words.newPassword} hint={words.atLeast} error={short ? words.tooShort : undefined}>
    {#snippet children(control)}
      <input {...control} type="password" autocomplete="new-password" bind:value={chosen} />
    {/snippet}
  </Field>
  <Field label={words.confirmPassword} error={differs ? words.mismatch : undefined}>
    {#snippet children(control)}
      <input {...control} type="password" autocomplete="new-password" bind:value={again} />
    {/snippet}
  </Field>
</FormDialog>
