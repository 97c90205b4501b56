<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { pages } from '../../messages/app.ts'
  import { t } from '../../messages/queue.ts'
  import TabbedPage from '../../ui/TabbedPage.svelte'
  import QueueTable from './QueueTable.svelte'
  import Quotas from './Quotas.svelte'
  import Reservations from './Reservations.svelte'
  import PendingJobs from './PendingJobs.svelte'
  import { pendingOf } from './queue.ts'

  const { cluster } = getConsole()
  const waiting = $derived(pendingOf(cluster.experiments).length)
  const tabs = $derived([
    { key: 'waiting', title: t.pending, panel: PendingJobs, note: waiting ? String(waiting) : undefined },
    { key: 'queues', title: t.queues, panel: QueueTable },
    { key: 'quotas', title: t.quotas, panel: Quotas },
    { key: 'reservations', title: t.reservations, panel: Reservations },
  ])
</script>

<TabbedPage title={pages.queue} {tabs} />
