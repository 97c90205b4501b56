<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import { scopesFrom } from './users.ts'

  const { made, close }: { made: (token: string) => void; close: () => void } = $props()
  const { api } = getConsole()
  let name = $state('')
  let scopes = $state('')
  let days = $state('90')
  const span = $derived(Number(days))
  const badDays = $derived(
    !days.trim() || !Number.isSafeInteger(span) || span < 1 || span > 3660 ? t.expectedDays : undefined,
  )

  async function save(): Promise<string | undefined> {
    const body = { name, scopes: scopesFrom(scopes), days: span }
    const { token } = await api.call('tokens.create', { body })
    close()
    made(token)
    return undefined
  }
</script>

<FormDialog title={t.newToken} {close} {save} verb={t.createToken} lacking={!name || badDays !== undefined}>
  <TextField label={t.tokenName} at="/name" hint={t.tokenNameHint} bind:value={name} />
  <TextField label={t.scopes} at="/scopes" hint={t.scopesHint} bind:value={scopes} />
  <TextField label={t.days} at="/days" error={badDays} inputmode="numeric" bind:value={days} />
</FormDialog>
