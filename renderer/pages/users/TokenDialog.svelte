<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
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
  <Field label={t.tokenName} at="/name" hint={t.tokenNameHint}>
    {#snippet children(control)}<input {...control} bind:value={name} />{/snippet}
  </Field>
  <Field label={t.scopes} at="/scopes" hint={t.scopesHint}>
    {#snippet children(control)}<input {...control} bind:value={scopes} autocapitalize="none" />{/snippet}
  </Field>
  <Field label={t.days} at="/days" error={badDays}>
    {#snippet children(control)}<input {...control} inputmode="numeric" bind:value={days} />{/snippet}
  </Field>
</FormDialog>
