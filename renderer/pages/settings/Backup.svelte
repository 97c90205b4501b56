<script lang="ts">
  import Download from '@lucide/svelte/icons/download'
  import { untrack } from 'svelte'
  import type { AuditRecord } from '../../../contract/api/audit.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/backup.ts'
  import { downloads } from '../../state/downloads.svelte.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import RichText from '../../ui/RichText.svelte'
  import Time from '../../ui/Time.svelte'
  import BackupDialog from './BackupDialog.svelte'

  const { api, cluster } = getConsole()
  let taking = $state(false)

  /** A page of the audit log may hold nothing and yet have a next one. */
  async function newest(): Promise<AuditRecord | null> {
    let token: string | null = null
    do {
      const query = { action: 'cluster.backup', decision: 'allowed', page_size: 1 } as const
      const page: { items: AuditRecord[]; next_page_token: string | null } = await api.call('audit.list', {
        query: { ...query, ...(token === null ? {} : { page_token: token }) },
      })
      if (page.items[0]) return page.items[0]
      token = page.next_page_token
    } while (token !== null)
    return null
  }
  const last = new Reading(newest)
  // In the desktop app, the download goes on after the dialog has closed.
  const downloadCount = $derived(downloads.items.length)
  $effect(() => {
    void downloadCount
    void untrack(() => last.refresh())
  })

  function closed() {
    taking = false
    void last.refresh()
  }
</script>

<Card title={t.backup}>
  <div class="stack">
    <p>{t.description}</p>
    {#if last.value}
      <p>
        <RichText text={t.lastBackup} who={last.value.actor.replace(/^user:/, '')}>
          {#snippet when()}<Time at={last.value?.at ?? null} relative />{/snippet}
        </RichText>
      </p>
    {:else if last.value === null && !cluster.info?.summary?.last_backup}<p class="warn">{t.noBackup}</p>{/if}
    <div><Button icon={Download} onclick={() => (taking = true)}>{t.downloadBackup}</Button></div>
  </div>
</Card>
{#if taking}<BackupDialog close={closed} />{/if}

<style>
  .warn {
    color: var(--warn);
  }
</style>
