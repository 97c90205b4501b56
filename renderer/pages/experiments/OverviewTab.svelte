<script lang="ts">
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { workloadDataKinds } from '../../../contract/cluster/retention.ts'
  import { message, reasonView } from '../../../contract/messages/cluster.ts'
  import { isFinal } from '../../../contract/workload/states.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/experiments.ts'
  import { dataNames, t as storage } from '../../messages/storage.ts'
  import Card from '../../ui/Card.svelte'
  import { localTime } from '../../ui/format.ts'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { isWaiting } from './experiments.ts'
  import { MetricsFeed } from './metrics-feed.svelte.ts'
  import EarlierAttempts from './EarlierAttempts.svelte'
  import ExperimentMetrics from './ExperimentMetrics.svelte'
  import Inputs from './Inputs.svelte'
  import ExperimentSummary from './ExperimentSummary.svelte'
  import JobLineage from './JobLineage.svelte'
  import LatestLog from './LatestLog.svelte'
  import TaskTable from './TaskTable.svelte'
  import ResourceUsage from './ResourceUsage.svelte'
  import Packages from './Packages.svelte'
  import PendingReason from './PendingReason.svelte'
  import QueryResult from './QueryResult.svelte'
  import Warnings from './Warnings.svelte'
  import { href } from '../../app/routes.ts'
  import BuildLog from './BuildLog.svelte'
  import { buildsOf } from './steps.ts'

  const { experiment }: { experiment: Experiment } = $props()
  const { api } = getConsole()
  const feed = new MetricsFeed(api)
  const id = $derived(experiment.id)
  const inputs = $derived([
    ...(experiment.spec.inputs ?? []),
    ...(experiment.spec.models ?? []),
    ...(experiment.spec.datasets ?? []),
    ...(experiment.spec.localize_artifacts ?? []),
  ])
  const build = $derived.by(() => {
    const { code = '', text } = experiment.reason ?? {}
    const named = text?.args?.['build']
    return code.startsWith('kernel_') && (typeof named === 'string' ? named : buildsOf(experiment).at(-1))
  })
  const expired = $derived(experiment.expired ?? {})
  const hasStarted = $derived(experiment.tasks.some(({ attempt }) => attempt > 0))
  const running = $derived(!isFinal(experiment.state))
  const idle = $derived.by(() => {
    if (!experiment.idle) return undefined
    const since = localTime(experiment.idle.since, Date.now())
    return reasonView({ code: 'idle', text: message('gpu_use.idle', { ...experiment.idle, since }) })
  })

  $effect(() => {
    feed.open(id, running)
    return () => feed.close()
  })
</script>

<div class="stack">
  <Warnings warnings={[...(idle ? [idle] : []), ...(experiment.warnings ?? [])]} />
  {#each workloadDataKinds as kind (kind)}
    {#if expired[kind]}<p>{storage.expired(dataNames[kind], expired[kind])}</p>{/if}
  {/each}
  {#if experiment.spec.query && !expired.outputs}<QueryResult {experiment} />{/if}
  {#if build}<BuildLog id={build} link={href('experiment', { id }, { tab: 'log', build })} />
  {:else if isWaiting(experiment)}<PendingReason {experiment} />{/if}
  {#if experiment.state === 'Failed' && hasStarted && !expired.logs}<LatestLog {experiment} />{/if}
  {#if hasStarted}<ExperimentMetrics {experiment} {running} />{/if}
  <ExperimentSummary {experiment} series={feed.series ?? []} />
  {#key [id, experiment.state, experiment.spec.resume].join()}<JobLineage {experiment} />{/key}
  <Packages {experiment} />
  {#if experiment.state !== 'Failed' && !expired.logs && !build}<LatestLog {experiment} />{/if}
  {#if feed.problem}<ProblemView problem={feed.problem} />{/if}
  <ResourceUsage {experiment} series={feed.series ?? []} />
  <Card title={t.tasks} flush><TaskTable tasks={experiment.tasks} /></Card>
  {#if inputs.length}<Inputs {inputs} />{/if}
  <EarlierAttempts {experiment} />
</div>
