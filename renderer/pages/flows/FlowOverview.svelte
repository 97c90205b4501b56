<script lang="ts">
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { type Child, samplerName } from '../../../contract/flows/children.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t as experiments } from '../../messages/experiments.ts'
  import { t } from '../../messages/flows.ts'
  import { localized } from '../../messages/localized.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import Duration from '../../ui/Duration.svelte'
  import { figuresFor, unknown } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import Status from '../../ui/Status.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import { stateOrder } from '../experiments/experiments.ts'
  import RetryButtons from './RetryButtons.svelte'
  import SweepResults from './SweepResults.svelte'
  import { meanText, ranked, valueText } from './trials.ts'

  /** Shows the steps of a pipeline or the trials of a sweep. */
  const { experiment }: { experiment: Experiment } = $props()
  const { api, router } = getConsole()
  const {
    id,
    finished_at,
    spec: { sweep },
  } = $derived(experiment)
  const reading = new Reading(() => api.call('experiments.children', { params: { experiment: id } }))
  $effect(() => poll(reading, finished_at ? 60_000 : 1500))
  const items = $derived(reading.value?.items ?? [])
  const rows = $derived(sweep ? ranked(items, sweep) : items)
  const sampler = $derived(sweep && items.find(({ name }) => name === samplerName))
  const title = $derived(sweep ? t.trials : t.steps)
  const open = ({ id }: Child) => (id ? () => router.go(href('experiment', { id })) : undefined)

  const parameterColumn = (title: string): Column<Child> => ({
    key: `.${title}`,
    title,
    cell: parameter,
    end: true,
    by: ({ parameters: { [title]: value = null } = {} }) =>
      typeof value === 'boolean' ? Number(value) : value,
  })
  const columns = $derived<Column<Child>[]>([
    { key: 'name', title: words.name, cell: name, by: (row) => row.name },
    { key: 'state', title: words.state, cell: status, by: (row) => row.state && stateOrder(row.state) },
    ...(sweep?.objective
      ? [
          {
            key: 'value',
            title: sweep.objective.metric,
            cell: result,
            by: (row: Child) => row.value ?? null,
            end: true,
          },
        ]
      : []),
    ...(sweep?.objective && sweep.repeat_over
      ? [
          {
            key: 'mean',
            title: t.overSeeds(sweep.repeat_over),
            text: (row: Child) => meanText(row, figure),
            end: true,
          },
        ]
      : []),
    ...(sweep
      ? Object.keys(sweep.parameters).map(parameterColumn)
      : [{ key: 'needs', title: t.needs, cell: needs }]),
    ...(sweep?.objective ? [{ key: 'run', title: t.sourceRun, cell: source }] : []),
    { key: 'reason', title: t.details, text: (row) => (row.reason ? localized(row.reason) : ''), grow: true },
    ...(items.some((row) => row.earlier?.length)
      ? [{ key: 'earlier', title: t.earlier, cell: earlier }]
      : []),
    { key: 'duration', title: experiments.duration, cell: duration, end: true },
  ])
  const figure = $derived(figuresFor(rows.flatMap((row) => [row.value, row.over_seeds?.mean])))
</script>

{#snippet name({ id, name }: Child)}
  {#if id}<a href={href('experiment', { id })}>{sweep ? t.trialName(name) : name}</a>{:else}{name}{/if}
{/snippet}
{#snippet status(row: Child)}{#if row.state}<Status state={row.state} />{:else}{t.notStarted}{/if}{/snippet}
{#snippet result(row: Child)}<span title={row.value?.toString()}>{figure(row.value)}</span>{/snippet}
{#snippet source({ run }: Child)}
  {#if run}<a href={href('run', { id: run.id })}>{run.name}</a>{:else}{unknown}{/if}
{/snippet}
{#snippet parameter(row: Child, key: string)}
  {const value = $derived(row.parameters?.[key.slice(1)])}<span title={value?.toString()}>
    {valueText(value)}
  </span>
{/snippet}
{#snippet needs(row: Child)}<span style:white-space="normal">
    {row.needs?.join(', ') || unknown}
  </span>{/snippet}
{#snippet earlier(row: Child)}
  <span class="toolbar">
    {#each row.earlier ?? [] as id, at (id)}<a href={href('experiment', { id })}>#{at + 1}</a>{/each}
  </span>
{/snippet}
{#snippet duration(row: Child)}<Duration from={row.started_at} to={row.finished_at} />{/snippet}

<div class="stack">
  {#if reading.problem}<ProblemView problem={reading.problem} />{/if}
  {#if reading.value}
    {#if sweep}<RetryButtons {experiment} /><SweepResults {experiment} trials={rows} />
    {:else}
      <Card title={t.graph}>
        {#snippet aside()}<RetryButtons {experiment} />{/snippet}
        {#await import('./Graph.svelte')}<Loading />
        {:then { default: Graph }}<Graph steps={items} detail={status} action={open} />{/await}
      </Card>
    {/if}
    <Card {title} flush>
      {#snippet aside()}
        {#if sampler?.id}
          <span class="toolbar">
            <a href={href('experiment', { id: sampler.id })}>{t.sampler}</a>{@render status(sampler)}
          </span>
        {/if}
      {/snippet}
      <Table label={title} {rows} {columns} key={(row) => row.name} />
    </Card>
  {:else if !reading.problem}<Loading />{/if}
</div>
