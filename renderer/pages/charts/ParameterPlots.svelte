<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/charts.ts'
  import { statistics } from '../../messages/runs.ts'
  import Card from '../../ui/Card.svelte'
  import Select from '../../ui/Select.svelte'
  import FieldPicker from '../runs/FieldPicker.svelte'
  import { byRelevance, isMetric, parseFields, titleOf } from '../runs/fields.ts'
  import { differingParams, metricKeysOf, type Subject } from '../runs/subjects.ts'
  import ParallelCoordinates from './ParallelCoordinates.svelte'
  import ScatterPlot from './ScatterPlot.svelte'

  /** Plots the metrics against the parameters that differ. The URL holds the chosen axes. */
  const { subjects }: { subjects: readonly Subject[] } = $props()
  const { router } = getConsole()
  const keys = $derived({ params: differingParams(subjects), metrics: byRelevance(metricKeysOf(subjects)) })
  const params = $derived(keys.params.map((key) => `params.${key}`))
  const metrics = $derived(
    keys.metrics.slice(0, 100).flatMap((key) => Object.keys(statistics).map((kind) => `${kind}.${key}`)),
  )
  const fields = $derived(
    router.query('axes')
      ? parseFields(router.query('axes')).sort((a, b) => Number(isMetric(a)) - Number(isMetric(b)))
      : [...params.slice(0, 5), ...metrics.slice(0, 1)],
  )
  const options = $derived(
    [...new Set([...params, ...metrics, ...fields])].map((field) => [field, titleOf(field)] as const),
  )
  const x = $derived(
    router.query('scatter_x') || params[0] || metrics.findLast((field) => field.startsWith('metrics.')),
  )
  const y = $derived(router.query('scatter_y') || metrics[0])
</script>

{#if x && y && subjects.length > 1}
  <div class="plots">
    <Card title={t.parallel}>
      {#snippet aside()}<FieldPicker
          title={t.chooseAxes}
          {keys}
          {fields}
          change={(axes) => router.setQuery({ axes })}
        />{/snippet}
      <ParallelCoordinates {subjects} {fields} />
    </Card>
    <Card title={t.scatter}>
      <div class="stack">
        <div class="toolbar">
          <Select label="X" {options} current={x} select={(scatter_x) => router.setQuery({ scatter_x })} />
          <Select label="Y" {options} current={y} select={(scatter_y) => router.setQuery({ scatter_y })} />
        </div>
        <ScatterPlot {subjects} {x} {y} />
      </div>
    </Card>
  </div>
{/if}

<style>
  .plots {
    display: grid;
    gap: var(--gap);
    @media (width >= 1100px) {
      grid-template-columns: 3fr 2fr;
    }
  }
</style>
