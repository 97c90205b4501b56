<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/queue.ts'
  import { t as storage } from '../../messages/storage.ts'
  import PageHead from '../../ui/PageHead.svelte'
  import Tabs from '../../ui/Tabs.svelte'
  import Disks from './Disks.svelte'
  import QueueTable from './QueueTable.svelte'
  import Quotas from './Quotas.svelte'
  import Reservations from './Reservations.svelte'
  import Storage from './Storage.svelte'
  import Usage from './Usage.svelte'
  import PendingJobs from './PendingJobs.svelte'
  import { pendingOf } from './queue.ts'

  const { cluster, router } = getConsole()
  const waiting = $derived(pendingOf(cluster.experiments).length)
  const tabs = $derived([
    { key: 'waiting', title: t.pending, note: waiting ? String(waiting) : undefined },
    { key: 'queues', title: t.queues },
    { key: 'quotas', title: t.quotas },
    { key: 'reservations', title: t.reservations },
    { key: 'usage', title: t.usageTab },
    { key: 'storage', title: storage.storage },
    { key: 'disks', title: storage.disks },
  ] as const)
  const current = $derived(tabs.find(({ key }) => key === router.query('tab'))?.key ?? 'waiting')
  const panels = {
    waiting: PendingJobs,
    queues: QueueTable,
    quotas: Quotas,
    reservations: Reservations,
    usage: Usage,
    storage: Storage,
    disks: Disks,
  }
  const Panel = $derived(panels[current])
</script>

<PageHead title={t.queue} />
<Tabs
  label={t.tabs}
  {tabs}
  {current}
  panel="queue-panel"
  select={(key) => router.turnTo({ tab: key === 'waiting' ? undefined : key })}
/>
<div id="queue-panel" role="tabpanel" aria-label={tabs.find(({ key }) => key === current)?.title}>
  <Panel />
</div>
