<script lang="ts">
  import type { Experiment, MetricSeries } from '../../../contract/api/objects.ts'
  import { t } from '../../messages/resource-usage.ts'
  import Card from '../../ui/Card.svelte'
  import Chart from '../../ui/Chart.svelte'
  import { advice, isBrief, usageCharts } from './resource-usage.ts'

  const { experiment, series }: { experiment: Experiment; series: readonly MetricSeries[] } = $props()
  const charts = $derived(usageCharts(experiment, series))
  const hints = $derived(advice(experiment, series))
</script>

{#if charts.length}
  <Card title={t.title}>
    {#each hints as hint (hint)}<p>{hint}</p>{/each}
    <div class="auto-grid">
      {#each charts as { title, curves } (title)}
        <Chart
          label={title}
          {curves}
          height={130}
          fromZero
          sync="use"
          along={isBrief(series) ? t.second : t.minute}
        />
      {/each}
    </div>
  </Card>
{/if}

<style>
  p {
    margin: 0 0 0.75rem;
    color: var(--text-2);
  }
</style>
