<script lang="ts">
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/settings.ts'
  import { t as words } from '../../messages/login.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'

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
  <TextField label={t.currentPassword} type="password" autocomplete="current-password" bind:value={old} />
  <TextField
    label={words.newPassword}
    hint={words.atLeast}
    error={short ? words.tooShort : undefined}
    type="password"
    autocomplete="new-password"
    bind:value={chosen}
  />
  <TextField
    label={words.confirmPassword}
    error={differs ? words.mismatch : undefined}
    type="password"
    autocomplete="new-password"
    bind:value={again}
  />
</FormDialog>
