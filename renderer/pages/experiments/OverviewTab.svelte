<script lang="ts">
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { kernelPath } from '../../../contract/kernels/kernel.ts'
  import { isFinal } from '../../../contract/workload/states.ts'
  import { isUse } from '../../../contract/workload/task-use.ts'
  import { taskName } from '../../../contract/workload/tasks.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/experiments.ts'
  import Card from '../../ui/Card.svelte'
  import Chart from '../../ui/Chart.svelte'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { sentence } from '../../ui/sentence.ts'
  import { isWaiting } from './experiments.ts'
  import { chartsOf } from './metrics.ts'
  import { MetricsFeed } from './metrics-feed.svelte.ts'
  import EarlierAttempts from './EarlierAttempts.svelte'
  import Inputs from './Inputs.svelte'
  import ExperimentSummary from './ExperimentSummary.svelte'
  import LatestLog from './LatestLog.svelte'
  import TaskTable from './TaskTable.svelte'
  import ResourceUsage from './ResourceUsage.svelte'
  import PendingReason from './PendingReason.svelte'

  const { experiment }: { experiment: Experiment } = $props()
  const { api } = getConsole()
  const feed = new MetricsFeed(api)
  const id = $derived(experiment.id)
  const kernels = $derived(
    new Map(
      Object.values(experiment.spec.roles).flatMap(({ kernels = [] }) =>
        kernels.flatMap(({ name, build }) =>
          build ? [[build, { build, target: kernelPath(name) }] as const] : [],
        ),
      ),
    ),
  )
  const inputs = $derived([
    ...(experiment.spec.inputs ?? []),
    ...(experiment.spec.models ?? []),
    ...kernels.values(),
  ])
  const running = $derived(!isFinal(experiment.state))
  const charts = $derived(
    chartsOf(feed.series?.filter(({ key }) => !isUse(key)) ?? [], (task) => {
      const found = experiment.tasks.find((one) => one.id === task)
      return found ? taskName(found) : task
    }),
  )

  $effect(() => {
    feed.open(id, running)
    return () => feed.close()
  })
</script>

<div class="tab">
  <ExperimentSummary {experiment} series={feed.series ?? []} />
  {#if isWaiting(experiment)}<PendingReason {experiment} />{/if}
  {#if experiment.state === 'Failed'}<LatestLog {experiment} />{/if}
  <Card title={t.metrics}>
    {#if feed.problem}<ProblemView problem={feed.problem} />{/if}
    {#if charts.length}
      <div class="charts">
        {#each charts as { title, curves } (title)}<Chart label={title} {curves} sync="metrics" />{/each}
      </div>
    {:else if !feed.series && !feed.problem}
      <Loading what={t.readingMetrics} />
    {:else if feed.series}
      <p class="none">{sentence(running ? t.noMetricsYet : t.noMetrics)} {t.metricsHint}</p>
    {/if}
  </Card>
  {#if experiment.state !== 'Failed'}<LatestLog {experiment} />{/if}
  <ResourceUsage {experiment} series={feed.series ?? []} />
  <Card title={t.tasks} flush><TaskTable tasks={experiment.tasks} /></Card>
  {#if inputs.length}<Inputs {inputs} />{/if}
  <EarlierAttempts {experiment} />
</div>

<style>
  .tab {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--gap);
  }
  .none {
    color: var(--text-3);
  }
  .charts {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(18rem, 100%), 1fr));
    gap: 1.25rem 2rem;
  }
</style>
