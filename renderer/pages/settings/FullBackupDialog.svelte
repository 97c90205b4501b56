<script lang="ts">
  import { allItems } from '../../../contract/api/all-pages.ts'
  import { shortestPassphrase } from '../../../contract/cluster/passphrase.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/backup.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import { isWithin } from '../../../contract/cluster/policy.ts'
  import { Reading } from '../../ui/read.svelte.ts'
  import { cronOf, repeats, scheduleText } from './backup-schedule.ts'
  import { problemFrom } from '../../api/client.ts'
  import type { BackupJob } from '../../../contract/cluster/backup.ts'

  const { jobs, close }: { jobs: readonly BackupJob[]; close: () => void } = $props()
  const { api } = getConsole()
  const time_zone = Intl.DateTimeFormat().resolvedOptions().timeZone
  const form = $state({ url: '', retain: 7, passphrase: '' })
  let again = $state('')
  const differs = $derived(again !== form.passphrase)

  let repeat = $state('*')
  let time = $state('02:00')
  let registers = $state(true)
  const storages = new Reading(() => allItems((query) => api.call('storages.list', { query })))
  void storages.refresh()
  const path = $derived(form.url.trim().replace(/\/+$/, ''))
  const shareOf = (directory: string) =>
    storages.value?.find(({ type, url }) => type === 'nfs' && isWithin(directory, url))
  const isNewShare = $derived(path.startsWith('/') && !shareOf(path))
  const share = $derived(path.startsWith('/') ? shareOf(path) : undefined)
  const destination = $derived(
    share ? `nfs://${share.name}${path.slice(share.url.replace(/\/$/, '').length)}` : path,
  )
  const replaced = $derived(
    jobs.find(({ cron, url }) => cron && url.replace(/\/+$/, '') === destination)?.cron,
  )
  const suggestions = $derived(
    (storages.value ?? []).flatMap(({ type, url, buckets = [] }) =>
      type === 'nfs'
        ? `${url}/backups`
        : type === 's3'
          ? buckets.map((bucket) => `s3://${bucket}/backups`)
          : [],
    ),
  )
  const newName = $derived(
    ['backups', ...(storages.value ?? []).map((_, at) => `backups-${at + 2}`)].find(
      (name) => !storages.value?.some((one) => one.name === name),
    )!,
  )

  async function start(url: string, storage?: string): Promise<undefined> {
    await api.call('backups.start', {
      body: { ...form, url, storage, cron: cronOf(repeat, time), time_zone },
    })
  }

  async function save(): Promise<undefined> {
    if (!isNewShare) return start(destination, share?.id)
    const params = { storage: newName }
    await api.call('storages.put', { params, body: { type: 'nfs', url: path }, headers: createOnly })
    return start(`nfs://${newName}`, newName).catch(async (error: unknown) => {
      // A storage that failed its checks would match the path at the next try.
      if (problemFrom(error).code !== 'outcome_unknown')
        await api.call('storages.delete', { params }).catch(() => undefined)
      throw error
    })
  }
</script>

<FormDialog
  title={t.backUpToStorage}
  {save}
  {close}
  lacking={!form.url ||
    !storages.value ||
    (isNewShare && !registers) ||
    (!!repeat && !time) ||
    !again ||
    differs}
>
  <TextField
    label={t.destination}
    at="/url"
    class="mono"
    bind:value={form.url}
    hint={t.destinationHint}
    {suggestions}
    example="/mnt/nas/backups"
  />
  {#if isNewShare}<label>
      <input type="checkbox" bind:checked={registers} />{t.registerShare(newName)}
    </label>{/if}
  <div class="form-grid">
    <TextField label={t.schedule} at="/cron" options={repeats} bind:value={repeat} />
    {#if repeat}<TextField label={t.startTime} hint={time_zone} type="time" bind:value={time} />{/if}
  </div>
  {#if repeat && replaced}<p role="status">{t.replacesSchedule(scheduleText(replaced))}</p>{/if}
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
