<script lang="ts">
  import { untrack } from 'svelte'
  import Hourglass from '@lucide/svelte/icons/hourglass'
  import type { ExperimentSummary } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { classes, t } from '../../messages/queue.ts'
  import { words } from '../../messages/words.ts'
  import { clock } from '../../state/clock.svelte.ts'
  import Badge from '../../ui/Badge.svelte'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import { localTime, unknown } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import { countTasks } from '../experiments/experiments.ts'
  import { freeGpus, takes, pendingOf } from './queue.ts'
  import { PendingReasons } from './pending-reasons.svelte.ts'
  import { reasonText } from '../../ui/reason-text.ts'

  const { api, cluster } = getConsole()
  const reasons = new PendingReasons(api)
  const rows = $derived(pendingOf(cluster.experiments, reasons.known))
  const gpus = $derived(freeGpus(cluster.nodes))
  const columns: Column<ExperimentSummary>[] = [
    { key: 'place', title: t.position, cell: place, end: true },
    { key: 'name', title: words.experiment, cell: name, link: true },
    { key: 'owner', title: words.owner, text: (row) => row.owner, by: (row) => row.owner },
    { key: 'takes', title: t.requested, text: (row) => takes(row), wideOnly: true },
    { key: 'since', title: t.submitted, cell: since, by: (row) => row.created_at, wideOnly: true },
    { key: 'start', title: t.expectedStart, cell: start },
    { key: 'why', title: t.pendingReason, cell: why, grow: true },
  ]

  $effect(() => {
    const stop = new AbortController()
    // Changes to the pending jobs must not restart polling. Poll by priority and age: sorting by known queue position
    // would keep the explained jobs first, and newer jobs would never be explained.
    untrack(() => void reasons.follow(() => pendingOf(cluster.experiments), stop.signal))
    return () => stop.abort()
  })

  /** Until the explanation has loaded, returns the scheduler's last pending reason. */
  function whyOf({ id, reason }: ExperimentSummary): string {
    const known = reasons.known.get(id)?.summary ?? reason
    return known ? reasonText(known) : t.notEvaluated
  }
</script>

{#snippet place({ id }: ExperimentSummary)}{reasons.known.get(id)?.position ?? unknown}{/snippet}
{#snippet name(row: ExperimentSummary)}
  {const { name: called, spec } = $derived(row)}
  {const [waiting, all] = $derived([countTasks(row, 'Queued'), countTasks(row, 'all')])}
  <span class="name" title={called}>{called}</span>
  {#if waiting < all}<Badge>{t.part(waiting, all)}</Badge>{/if}
  {#if spec.queue && spec.queue !== 'default'}<Badge>{spec.queue}</Badge>{/if}
  {#if spec.priority && spec.priority !== 'normal'}<Badge>{classes[spec.priority]}</Badge>{/if}{/snippet}
{#snippet since(row: ExperimentSummary)}<Time at={row.created_at} relative />{/snippet}
{#snippet start({ id }: ExperimentSummary)}
  {const expected = $derived(reasons.known.get(id)?.expected_start)}
  {#if !expected}<span title={t.startNotKnown}>{unknown}</span>
  {:else}<span title={expected.confidence === 'low' ? t.startGuessed : undefined}>
      {expected.confidence === 'low' ? '≈ ' : ''}{localTime(expected.at, clock.now)}
    </span>{/if}
{/snippet}
{#snippet why(row: ExperimentSummary)}
  <span class="whole">{whyOf(row)}</span>
{/snippet}

<Card flush>
  {#if !cluster.loaded}
    <Loading />
  {:else if rows.length}
    <Table
      label={t.pending}
      {rows}
      {columns}
      key={(row) => row.id}
      href={(row) => href('experiment', { id: row.id })}
    />
  {:else}
    <EmptyState title={t.noPending} icon={Hourglass}>
      {gpus.all ? t.gpusFree(gpus.free, gpus.all) : ''}
      {t.pendingHint}
    </EmptyState>
  {/if}
</Card>

<style>
  .name {
    display: inline-block;
    max-width: 14rem;
    overflow: hidden;
    text-overflow: ellipsis;
    vertical-align: bottom;
  }
</style>
