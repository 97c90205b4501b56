<script lang="ts">
  import type { Snippet } from 'svelte'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/charts.ts'
  import { t as runs } from '../../messages/runs.ts'
  import { t as ui } from '../../messages/ui.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import { figure } from '../../ui/format.ts'
  import SearchField from '../../ui/SearchField.svelte'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import KeyValues from '../runs/KeyValues.svelte'
  import { differingParams, type Subject } from '../runs/subjects.ts'
  import ChartControls from './ChartControls.svelte'
  import { layoutOf, linesOf } from './layout.ts'
  import MetricChart from './MetricChart.svelte'
  import { chartView } from './view.ts'

  /** The Metrics card of up to 100 runs or experiments. Only the charts that are shown load their points. */
  const {
    subjects,
    partial = false,
    ...card
  }: { subjects: readonly Subject[]; partial?: boolean; aside?: Snippet } = $props()
  const { router } = getConsole()
  const { search, group } = $derived(chartView(router))
  const { charts, values } = $derived(layoutOf(subjects, search))
  const step = 12
  let limit = $state(step)
</script>

<Card title={t.metrics} {...card}>
  <div class="stack">
    {#if search || charts.length || values.length}
      <div class="toolbar" style:column-gap="1.25rem">
        <div style:flex="1 0 10rem">
          <SearchField
            label={t.search}
            hint={t.search}
            text={search}
            change={(metric) => router.setQuery({ metric })}
          />
        </div>
        {#if charts.length}<ChartControls parameters={differingParams(subjects)} />{/if}
      </div>
      {#if partial}<p class="muted">{t.partial}</p>{/if}
      {#if values.length}<KeyValues
          entries={values.map((key) => [key, figure(subjects[0]?.metrics.get(key)?.last)])}
        />{/if}
      {#if charts.length}
        <div class="auto-grid" style:--column="20rem">
          {#each charts.slice(0, limit) as { title, keys } (keys[0])}<MetricChart
              {title}
              lines={linesOf(subjects, keys, group)}
            />{/each}
        </div>
        <p class="toolbar">
          {#if charts.length > limit}
            <Button small onclick={() => (limit += step)}
              >{runs.showMore(Math.min(step, charts.length - limit))}</Button
            >
            <span>{ui.rowsShown(limit, charts.length)}</span>
          {/if}
          <small
            >{#if group}{t.groupHint}{/if}
            {t.zoomHint}</small
          >
        </p>
      {:else if !values.length}<p class="muted">{t.noMatch}</p>{/if}
    {:else}
      <p class="muted">{t.noMetrics}</p>
      <CodeBlock code="import submarine; submarine.log_metric('loss', loss, step=step)" />
    {/if}
  </div>
</Card>

<style>
  small {
    margin-inline-start: auto;
    font-size: var(--size-s);
  }
</style>
