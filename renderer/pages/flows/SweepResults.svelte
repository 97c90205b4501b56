<script lang="ts">
  import type { Experiment } from '../../../contract/api/objects.ts'
  import type { Child } from '../../../contract/flows/children.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { icon } from '../../kinds/model/icon.ts'
  import RegisterDialog from '../../kinds/model/RegisterDialog.svelte'
  import { t as charts } from '../../messages/charts.ts'
  import { t } from '../../messages/flows.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import Select from '../../ui/Select.svelte'
  import { linesOf } from '../charts/layout.ts'
  import MetricChart from '../charts/MetricChart.svelte'
  import ParallelCoordinates from '../charts/ParallelCoordinates.svelte'
  import { maxCompared } from '../compare/chosen.ts'
  import { loadSharedMetrics } from '../runs/shared-metrics.ts'
  import { labelled, metricKeysOf, type Subject } from '../runs/subjects.ts'
  import { meanText, trialSubject, valueText } from './trials.ts'

  /** `trials` has the best one first. */
  const { experiment, trials }: { experiment: Experiment; trials: readonly Child[] } = $props()
  const { api, login } = getConsole()
  const { objective, parameters, repeat_over } = $derived(experiment.spec.sweep!)
  const best = $derived(trials.find(({ id }) => id === experiment.progress?.result))
  const subjects = $derived(
    labelled(trials.filter((one) => one.started_at).map((one) => trialSubject(experiment, one))),
  )
  const measured = $derived(subjects.filter(({ metrics }) => metrics.size))
  const fields = $derived([
    ...Object.keys(parameters).map((key) => `params.${key}`),
    `metrics.${objective?.metric}`,
  ])
  let registering = $state<string | null>()

  const curves: Reading<Subject[]> = new Reading(() => {
    const running = subjects.filter((one) => !one.finished_at).slice(0, maxCompared / 2)
    return Promise.all([...new Set([...running, ...subjects])].slice(0, maxCompared).map(withCurves))
  })
  async function withCurves(one: Subject): Promise<Subject> {
    const complete = curves.value?.find(({ id, finished_at }) => id === one.id && finished_at)
    return complete ?? { ...one, metrics: await loadSharedMetrics(api, one.id) }
  }
  const isComplete = $derived(!!experiment.finished_at && trials.every((one) => one.finished_at))
  $effect(() => poll(curves, isComplete ? 10_000 : 3000))
  let chosen = $state<string>()
  const keys = $derived(metricKeysOf(curves.value ?? []))
  const metric = $derived(keys.find((key) => key === (chosen ?? objective?.metric)) ?? keys[0])
</script>

{#if best?.id && objective}
  <Card title={t.best}>
    {#snippet aside()}
      {#if login.may('models.register')}
        <Button kind="primary" {icon} onclick={() => (registering = best.id)}>{t.registerBest}</Button>
      {/if}
    {/snippet}
    <dl>
      <div>
        <dt>{t.trial}</dt>
        <dd><a href={href('experiment', { id: best.id })}>{t.trialName(best.name)}</a></dd>
      </div>
      {#if repeat_over}
        <div>
          <dt>{t.overSeeds(repeat_over)}</dt>
          <dd>{meanText(best)}</dd>
        </div>
      {/if}
      {#each Object.entries({ [objective.metric]: best.value, ...best.parameters }) as [key, value] (key)}
        <div>
          <dt>{key}</dt>
          <dd title={String(value)}>{valueText(value)}</dd>
        </div>
      {/each}
    </dl>
  </Card>
{/if}
{#if registering}<RegisterDialog
    model={experiment.name}
    outputs={registering}
    close={() => (registering = undefined)}
  />{/if}
{#if curves.problem}<ProblemView problem={curves.problem} />{/if}
<div class="auto-grid" style:--column="28rem">
  {#if curves.value && metric}
    <Card title={charts.metrics}>
      {#snippet aside()}
        <Select
          label={t.metric}
          options={keys.map((key) => [key, key])}
          current={metric}
          select={(key) => (chosen = key)}
        />
      {/snippet}
      {#key metric}<MetricChart title={metric} lines={linesOf(curves.value, [metric], '')} />{/key}
      {#if subjects.length > maxCompared}<small>{t.someCurves(maxCompared)}</small>{/if}
    </Card>
  {/if}
  {#if measured.length > 1}
    <Card title={charts.parallel}><ParallelCoordinates subjects={measured} {fields} /></Card>
  {/if}
</div>

<style>
  dl {
    display: flex;
    flex-wrap: wrap;
    gap: 0.5rem 2.5rem;
  }
  dt {
    color: var(--text-3);
  }
  dd {
    font-size: var(--size-l);
    font-weight: 600;
    overflow-wrap: anywhere;
  }
</style>
