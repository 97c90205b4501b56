<script lang="ts">
  import { shortestPassphrase } from '../../../contract/cluster/passphrase.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/backup.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'

  const { close }: { close: () => void } = $props()
  const { api } = getConsole()
  const time_zone = Intl.DateTimeFormat().resolvedOptions().timeZone
  const form = $state({ url: '', cron: '0 2 * * *', retain: 7, passphrase: '' })
  let again = $state('')
  const differs = $derived(again !== form.passphrase)

  async function save(): Promise<undefined> {
    await api.call('backups.start', { body: { ...form, cron: form.cron.trim() || undefined, time_zone } })
  }
</script>

<FormDialog title={t.backUpToStorage} {save} {close} lacking={!form.url || !again || differs}>
  <TextField
    label={t.destination}
    at="/url"
    class="mono"
    bind:value={form.url}
    example="s3://BUCKET/backups"
  />
  <TextField
    label={t.schedule}
    at="/cron"
    optional
    hint={t.scheduleHint(time_zone)}
    class="mono"
    bind:value={form.cron}
  />
  <Field label={t.retain} at="/retain">
    {#snippet children(control)}<input
        {...control}
        type="number"
        min="1"
        bind:value={form.retain}
      />{/snippet}
  </Field>
  <TextField
    label={t.passphrase}
    at="/passphrase"
    hint={t.storedPassphraseHint(shortestPassphrase)}
    type="password"
    autocomplete="new-password"
    bind:value={form.passphrase}
  />
  <TextField
    label={t.confirmPassphrase}
    error={again && differs ? t.mismatch : undefined}
    type="password"
    autocomplete="new-password"
    bind:value={again}
  />
</FormDialog>
