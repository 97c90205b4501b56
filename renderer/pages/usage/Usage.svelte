<script lang="ts">
  import { untrack } from 'svelte'
  import Download from '@lucide/svelte/icons/download'
  import { urlOf } from '../../../contract/api/client.ts'
  import type { UsageRow } from '../../../contract/cluster/queues.ts'
  import { routes } from '../../../contract/api/routes.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { parts, t } from '../../messages/queue.ts'
  import { clock } from '../../state/clock.svelte.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import Choice from '../../ui/Choice.svelte'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import IdleGpus from './IdleGpus.svelte'
  import MonthlyUsage from './MonthlyUsage.svelte'
  import { daysOf, type Group, groups, keyOf, monthName, monthsUntil, partOf, waitText } from './usage.ts'

  const { api, router, login } = getConsole()
  const ways = [
    { key: 'user', title: t.byUser },
    { key: 'team', title: t.byTeam },
    { key: 'workload', title: t.byWorkload },
    { key: 'endpoint', title: t.byEndpoint },
    { key: 'day', title: t.byDay },
  ] as const
  const months = monthsUntil(untrack(() => clock.now))
  const by = $derived(ways.find(({ key }) => key === router.query('by'))?.key ?? 'user')
  const month = $derived(months.find((one) => one === router.query('month')) ?? months[0]!)
  const days = $derived(
    daysOf(
      month,
      untrack(() => clock.now),
    ),
  )
  // Store the grouping with the response, so that the old rows keep their columns while new ones load.
  const reading = new Reading(async () => {
    const asked: Group = by
    return { by: asked, ...(await api.call('usage.get', { query: { by, ...days } })) }
  })
  const total = $derived(reading.value?.total)
  const select = (one: string) => router.turnTo({ month: one === months[0] ? undefined : one })

  const hours = (value: number) => (Math.round(value * 100) / 100).toString()
  type Figure = Exclude<keyof UsageRow, keyof typeof parts | 'month'>
  const figure = (key: Figure, title: string): Column<UsageRow> => ({
    key,
    title,
    cell: value,
    end: true,
    // The total is the last row in every sort order.
    by: (row) => (row === total ? null : (row[key] ?? null)),
  })
  const compute = [
    figure('attempts', t.attempts),
    figure('gpu_hours', t.gpuHoursUsed),
    figure('wasted_gpu_hours', t.wasted),
    figure('idle_gpu_hours', t.idle),
    figure('suspended_gpu_hours', t.suspended),
    figure('cpu_hours', t.cpuHours),
  ]
  const serving = [
    figure('requests', t.requests),
    figure('prompt_tokens', t.promptTokens),
    figure('completion_tokens', t.completionTokens),
  ]
  const columns = $derived<Column<UsageRow>[]>([
    ...groups[reading.value?.by ?? by].map((part, at) => ({
      key: part,
      title: parts[part],
      cell: name,
      grow: at === 0,
    })),
    ...(reading.value?.by === 'endpoint' ? [] : compute),
    ...(total?.money && reading.value?.by !== 'endpoint' ? [figure('money', t.cost)] : []),
    ...(total?.gpu_starts ? [figure('mean_wait_seconds', t.meanWait)] : []),
    ...(reading.value?.by === 'endpoint' || total?.requests ? serving : []),
  ])

  $effect(() => {
    void [by, month]
    untrack(() => void reading.refresh())
  })
</script>

{#snippet name(row: UsageRow, part: string)}
  {#if row !== total}{partOf(row, part as keyof typeof parts)}
  {:else if part === columns[0]?.key}{t.total}{/if}
{/snippet}
{#snippet value(row: UsageRow, key: string)}
  {#if key === 'money'}{`${row.money.toFixed(2)} ${reading.value?.currency}`}
  {:else if key === 'mean_wait_seconds'}{waitText(row[key])}
  {:else}{hours(row[key as Figure] ?? 0)}{/if}
{/snippet}

<div class="stack">
  <MonthlyUsage {months} current={month} {select} />
  <IdleGpus />
</div>
<div class="head">
  <Choice
    label={t.usage}
    options={ways}
    current={by}
    select={(key) => router.turnTo({ by: key === 'user' ? undefined : key })}
  />
  <span class="space"></span>
  <select aria-label={t.month} bind:value={() => month, select}>
    {#each months as one (one)}<option value={one}>{monthName(one)}</option>{/each}
  </select>
  <Button icon={Download} href={urlOf(routes['usage.csv'], { query: { by: 'detail', ...days } })}>CSV</Button>
  {#if login.may('config.set')}<Button href={href('config')}>{t.prices}</Button>{/if}
</div>
<Card flush>
  {#if reading.problem}<ProblemView problem={reading.problem} />{/if}
  {#if reading.value}
    <Table
      label={t.usage}
      rows={[...reading.value.rows, reading.value.total]}
      {columns}
      key={(row) => (row === total ? 'total' : keyOf(row))}
    />
    <p>
      {t.usageNote(reading.value.from, reading.value.to)}
    </p>
  {:else if !reading.problem}<Loading />{/if}
</Card>

<style>
  .head {
    display: flex;
    flex-wrap: wrap;
    gap: 0.5rem;
    margin-block: var(--gap) 0.75rem;
  }
  .space {
    flex: 1;
  }
  p {
    padding: 0.6rem 1rem;
    font-size: var(--size-s);
    color: var(--text-3);
  }
</style>
