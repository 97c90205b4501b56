<script lang="ts">
  import { shortestPassphrase } from '../../../contract/cluster/passphrase.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/backup.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'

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
  <Field label={t.destination} at="/url">
    {#snippet children(control)}
      <input {...control} class="mono" bind:value={form.url} placeholder="s3://BUCKET/backups" />
    {/snippet}
  </Field>
  <Field label={t.schedule} at="/cron" optional hint={t.scheduleHint(time_zone)}>
    {#snippet children(control)}<input {...control} class="mono" bind:value={form.cron} />{/snippet}
  </Field>
  <Field label={t.retain} at="/retain">
    {#snippet children(control)}<input
        {...control}
        type="number"
        min="1"
        bind:value={form.retain}
      />{/snippet}
  </Field>
  <Field label={t.passphrase} at="/passphrase" hint={t.storedPassphraseHint(shortestPassphrase)}>
    {#snippet children(control)}
      <input {...control} type="password" autocomplete="new-password" bind:value={form.passphrase} />
    {/snippet}
  </Field>
  <Field label={t.confirmPassphrase} error={again && differs ? t.mismatch : undefined}>
    {#snippet children(control)}
      <input {...control} type="password" autocomplete="new-password" bind:value={again} />
    {/snippet}
  </Field>
</FormDialog>
