<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/endpoints.ts'
  import Card from '../../ui/Card.svelte'
  import Chart from '../../ui/Chart.svelte'
  import type { Curve } from '../../ui/chart-data.ts'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'

  const { id, created }: { id: string; created: string } = $props()
  const { api } = getConsole()
  const stats = new Reading(() => api.call('endpoints.stats', { params: { endpoint: id } }))
  $effect(() => poll(stats, 5000))
  // The last interval is incomplete, and a new endpoint's traffic would be a thin line at the end of an empty hour.
  const since = $derived(Date.parse(created) - 60_000)
  const points = $derived(stats.value?.points.slice(0, -1).filter(({ at }) => Date.parse(at) > since) ?? [])
  const curve = (label: string, key: Exclude<keyof (typeof points)[number], 'at'>): Curve => ({
    label,
    points: points.map((point) => [Date.parse(point.at) / 1000, point[key]]),
  })
  const charts = $derived({
    [t.rate]: [curve(t.all, 'requests_per_second'), curve(t.errors, 'errors_per_second')],
    [t.latency]: [curve('p50', 'p50_ms'), curve('p95', 'p95_ms')],
  })
</script>

<Card title={t.requests}>
  {#snippet aside()}{t.inFlight(stats.value?.in_flight ?? 0)}{/snippet}
  {#if stats.problem}<ProblemView problem={stats.problem} />{/if}
  <div class="auto-grid">
    {#each points.length ? Object.entries(charts) : [] as [label, curves] (label)}
      <Chart {label} {curves} isTime fromZero height={130} sync="traffic" />
    {/each}
  </div>
  {#if stats.value?.missing_nodes.length}<p>{t.missing(stats.value.missing_nodes.join(', '))}</p>{/if}
</Card>
