<script lang="ts">
  import type { BackupJob } from '../../../contract/cluster/backup.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/backup.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import { bytes } from '../../ui/format.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import Time from '../../ui/Time.svelte'
  import FullBackupDialog from './FullBackupDialog.svelte'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { scheduleText } from './backup-schedule.ts'

  const { api, notices } = getConsole()
  const status = new Reading(() => api.call('backups.get', {}))
  $effect(() => poll(status, 3000))
  let starting = $state(false)
  onUrlAction({ new: () => (starting = true) })
  let removing = $state<BackupJob['id']>()

  async function remove(): Promise<undefined> {
    await api.call('backups.cancel', { query: { id: removing } })
  }
  const run = (id: string) =>
    notices
      .outcome(() => api.call('backups.run', { query: { id } }), t.started, t.notStarted)
      .then(() => status.refresh())
  function close() {
    starting = false
    removing = undefined
    void status.refresh()
  }
</script>

<Card title={t.fullBackups}>
  <div class="lines">
    <p>{t.fullDescription}</p>
    {#if status.problem}<p class="warn">{status.problem.message}</p>{/if}
    {#each status.value?.jobs ?? [] as job (job.id)}
      <div>
        <p>
          <strong>{job.cron ? t.scheduled(`${scheduleText(job.cron)}, ${job.time_zone}`) : t.manual}</strong>
          <code>{job.url}</code>
        </p>
        {#if job.last_success}<p>
            {t.lastSuccess}
            <Time at={job.last_success.at} /> ({bytes(job.last_success.bytes)})
          </p>{/if}
        {#if job.copied_bytes !== null}<p>{t.running(bytes(job.copied_bytes))}</p>
        {:else if job.next_run}<p>{t.nextBackup} <Time at={job.next_run} /></p>{/if}
        {#if job.error}<p class="warn">{job.error}</p>{/if}
        {#if job.cron}<Button disabled={job.copied_bytes !== null} onclick={() => void run(job.id)}>
            {t.backUpNow}
          </Button>{/if}
        <Button onclick={() => (removing = job.id)}>{t.removeJob}</Button>
      </div>
    {/each}
    <div><Button kind="primary" onclick={() => (starting = true)}>{t.backUpToStorage}</Button></div>
  </div>
</Card>
{#if starting}<FullBackupDialog jobs={status.value?.jobs ?? []} {close} />{/if}
{#if removing}<FormDialog title={t.removeJob} verb={t.removeJob} save={remove} {close}>
    <p>{t.removeJobEffect}</p>
  </FormDialog>{/if}

<style>
  .lines {
    display: grid;
    gap: 0.75rem;
    overflow-wrap: anywhere;
  }
  .warn {
    color: var(--warn);
  }
</style>
