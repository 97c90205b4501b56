<script lang="ts">
  import { shownState } from '../../../contract/workload/tasks.ts'
  import { tagsOf } from '../../../contract/workload/experiment-search.ts'
  import type { ExperimentSummary } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/experiments.ts'
  import { localized } from '../../messages/localized.ts'
  import { words } from '../../messages/words.ts'
  import { clock } from '../../state/clock.svelte.ts'
  import Duration from '../../ui/Duration.svelte'
  import Status from '../../ui/Status.svelte'
  import { figuresFor, unknown } from '../../ui/format.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import { progressText } from '../flows/progress.ts'
  import TimeLimitBadge from './TimeLimitBadge.svelte'
  import OomBadge from './OomBadge.svelte'
  import WarningBadge from './WarningBadge.svelte'
  import { nodesOf, resultOf, stateOrder } from './experiments.ts'
  import Tags from './Tags.svelte'
  import { logQuote } from '../../../contract/messages/log-quote.ts'
  import TransferProgress from './TransferProgress.svelte'

  interface Props {
    label: string
    rows: readonly ExperimentSummary[]
    /** The metric whose latest value is shown for each experiment. */
    metric?: string | undefined
    selected?: ReadonlySet<string>
    select?: (selected: ReadonlySet<string>) => void
  }
  const { label, rows, metric, selected, select }: Props = $props()
  const { cluster } = getConsole()

  const nodeNames = (experiment: ExperimentSummary) =>
    experiment.spec.cluster ??
    nodesOf(experiment)
      .map((id) => cluster.nodeName(id))
      .join(', ')
  const ran = ({ started_at, finished_at }: ExperimentSummary) =>
    started_at === null ? null : (finished_at ? Date.parse(finished_at) : clock.now) - Date.parse(started_at)

  const full: Column<ExperimentSummary>[] = [
    { key: 'state', title: words.state, cell: state, by: (row) => stateOrder(row.state) },
    { key: 'name', title: words.name, cell: name, by: (row) => row.name, link: true },
    { key: 'command', title: t.command, cell: command, by: (row) => row.command ?? null, grow: true },
    { key: 'tags', title: t.tags, cell: tags, wideOnly: true },
    { key: 'owner', title: words.owner, text: (row) => row.owner, by: (row) => row.owner, wideOnly: true },
    { key: 'node', title: words.node, cell: node, by: (row) => nodeNames(row) || null },
    { key: 'gpus', title: t.gpus, text: (row) => row.gpus || unknown, by: (row) => row.gpus, end: true },
    { key: 'duration', title: t.duration, cell: duration, by: ran, end: true },
    { key: 'created', title: t.submitted, cell: created, by: (row) => row.created_at, end: true },
  ]
  const columns = $derived.by(() => {
    if (!metric) return full
    const by = (row: ExperimentSummary) => resultOf(row, metric, cluster.results)
    const column = { key: 'result', title: metric, cell: result, by, end: true }
    return full.toSpliced(
      full.findIndex(({ key }) => key === 'gpus'),
      0,
      column,
    )
  })
  const figure = $derived(figuresFor(metric ? rows.map((row) => resultOf(row, metric, cluster.results)) : []))
</script>

{#snippet state(row: ExperimentSummary)}<Status state={shownState(row)} />
  <TimeLimitBadge of={row} /><OomBadge of={row} /><WarningBadge of={row} />{/snippet}
{#snippet name(row: ExperimentSummary)}<div class="name" title={row.name}>{row.name}</div>{/snippet}
{#snippet command(row: ExperimentSummary)}
  <div class="command">
    {#if row.progress}{progressText(row)}{:else}<code>{row.command || unknown}</code>{/if}
  </div>
  <TransferProgress of={row} />
  {#if row.state === 'Failed' && row.reason}<div class="reason" title={localized(row.reason)}>
      {logQuote(row.reason.text) ?? localized(row.reason)}
    </div>{/if}
{/snippet}
{#snippet tags(row: ExperimentSummary)}<Tags tags={tagsOf(row)} />{/snippet}
{#snippet node(row: ExperimentSummary)}{nodeNames(row) || unknown}{/snippet}
{#snippet result(row: ExperimentSummary)}
  {#if metric}{const value = $derived(resultOf(row, metric, cluster.results))}<span title={value?.toString()}>
      {figure(value)}
    </span>{/if}
{/snippet}
{#snippet duration(row: ExperimentSummary)}<Duration from={row.started_at} to={row.finished_at} />{/snippet}
{#snippet created(row: ExperimentSummary)}<Time at={row.created_at} relative />{/snippet}

<Table
  {label}
  {rows}
  {columns}
  key={(row) => row.id}
  rowName={(row) => row.name}
  href={(row) => href('experiment', { id: row.id })}
  {...selected && select ? { selected, select } : {}}
/>

<style>
  div {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .name {
    max-width: 16rem;
  }
  .command,
  .reason {
    font-size: var(--size-s);
    color: var(--text-2);
  }
  /* Similar commands and errors often differ only in their last words. */
  .command,
  .reason {
    display: -webkit-box;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 3;
    line-clamp: 3;
    white-space: normal;
    overflow-wrap: anywhere;
  }
  .reason {
    color: var(--bad);
  }
</style>
