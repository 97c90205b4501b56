<script lang="ts">
  import { innerHeight } from 'svelte/reactivity/window'
  import Download from '@lucide/svelte/icons/download'
  import ImageDown from '@lucide/svelte/icons/image-down'
  import Maximize from '@lucide/svelte/icons/maximize-2'
  import { getConsole } from '../../app/context.ts'
  import { t, units } from '../../messages/charts.ts'
  import { t as ui } from '../../messages/ui.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import type { Range } from '../../ui/chart-data.ts'
  import Chart from '../../ui/Chart.svelte'
  import Dialog from '../../ui/Dialog.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { save } from '../../ui/save.ts'
  import ChartControls from './ChartControls.svelte'
  import { csvOf, curvesOf, isStepless, unitFor, unitMs } from './curves.ts'
  import type { Line } from './layout.ts'
  import { followSeries } from './series.svelte.ts'
  import { chartView } from './view.ts'

  const { title, lines }: { title: string; lines: readonly Line[] } = $props()
  const { api, router } = getConsole()
  const { axis, smoothing, log } = $derived(chartView(router))
  /** In steps or milliseconds. A change of the axis resets it. */
  let zoomed = $derived<{ range: Range; refetch: boolean } | undefined>(void axis)
  let isFull = $state(false)
  let inline = $state<Chart>()
  let enlarged = $state<Chart>()

  const reading = followSeries(api, () => ({
    lines: lines.filter((line) => !line.series),
    axis,
    range: zoomed?.refetch ? zoomed.range : undefined,
  }))
  const series = $derived([
    ...lines.flatMap((line) => line.series ?? []),
    ...(reading.value?.axis === axis ? reading.value.series : []),
  ])
  const loaded = $derived(
    lines.flatMap((line) =>
      series
        .filter(({ run, key }) => run === line.run && key === line.key)
        .map((one) => ({ ...line, ...one })),
    ),
  )
  const timeUnit = $derived(axis === 'elapsed' ? unitFor(series) : 'seconds')
  const unit = $derived(axis === 'step' ? 1 : unitMs[timeUnit])
  const range = $derived<Range | undefined>(zoomed && [zoomed.range[0] / unit, zoomed.range[1] / unit])
  const curves = $derived(curvesOf(loaded, axis, unit, smoothing))
  const notFinite = $derived(new Set(curves.flatMap(({ marks = [] }) => marks.map(([, value]) => value))))
  const shown = $derived({
    log,
    range,
    zoom,
    isTime: axis === 'time',
    along: axis === 'step' ? ui.step : units[timeUnit],
  })

  function zoom(to: Range | undefined) {
    const refetch =
      series.some(({ count, points }) => count > points.length) &&
      !(axis === 'step' && series.some(isStepless))
    zoomed = to && { range: [Math.floor(to[0] * unit), Math.ceil(to[1] * unit)], refetch }
  }
  async function download(type: 'csv' | 'png') {
    const content = await (type === 'csv' ? csvOf(loaded) : (enlarged ?? inline)?.picture())
    if (content) save(`${title}.${type}`, content)
  }
</script>

{#snippet tools()}
  <span class="toolbar" style:gap="0.125rem">
    {#if notFinite.size}<Badge tone="warn" title={t.notFinite}>▲ {[...notFinite].join(', ')}</Badge>{/if}
    {#if zoomed}<Button small onclick={() => zoom(undefined)}>{t.resetZoom}</Button>{/if}
    <Button small kind="quiet" icon={Download} label={t.csv} onclick={() => void download('csv')} />
    <Button small kind="quiet" icon={ImageDown} label={t.png} onclick={() => void download('png')} />
    <Button
      small
      kind="quiet"
      icon={Maximize}
      label={t.fullScreen}
      pressed={isFull}
      onclick={() => (isFull = !isFull)}
    />
  </span>
{/snippet}

<div>
  <Chart bind:this={inline} {...shown} label={title} {curves} {tools} height={210} sync="metrics" />
  {#if reading.problem}<ProblemView problem={reading.problem} />{/if}
  {#if isFull}
    <Dialog open title={t.metrics} close={() => (isFull = false)}>
      <div class="stack">
        <ChartControls />
        <Chart
          bind:this={enlarged}
          {...shown}
          label={title}
          {curves}
          {tools}
          height={Math.max(210, (innerHeight.current ?? 0) - 280)}
        />
      </div>
      {#snippet actions()}<Button onclick={() => (isFull = false)}>{words.close}</Button>{/snippet}
    </Dialog>
  {/if}
</div>

<style>
  div > :global(dialog[open]) {
    width: 100vw;
  }
</style>
