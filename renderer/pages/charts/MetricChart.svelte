<script lang="ts">
  import { untrack } from 'svelte'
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
  import { type Axis, chartView, metricOfAxis } from './view.ts'

  interface Props {
    title: string
    lines: readonly Line[]
    defaultAxis?: Axis
    /** The metrics that can be the x axis. */
    metrics?: readonly string[]
  }
  const { title, lines: polled, defaultAxis = 'step', metrics = [] }: Props = $props()
  // Polling replaces the lines every time. The chart is drawn again only if they changed.
  const version = $derived(JSON.stringify(polled))
  /** The newest runs have the highest colors, and are drawn on top. */
  const lines = $derived((void version, untrack(() => polled.toSorted((a, b) => a.color - b.color))))
  const { api, router } = getConsole()
  const { axis: chosen, smoothing, log } = $derived(chartView(router))
  /** A default axis that shares no step with the metric. */
  let unusable = $state<Axis>()
  const axis = $derived(chosen ?? (defaultAxis === unusable ? 'step' : defaultAxis))
  const xKey = $derived(metricOfAxis(axis))
  /** In steps, milliseconds or values of `xKey`. A change of the axis resets it. */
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
  const unit = $derived(axis === 'step' || xKey ? 1 : unitMs[timeUnit])
  const range = $derived<Range | undefined>(zoomed && [zoomed.range[0] / unit, zoomed.range[1] / unit])
  const curves = $derived(curvesOf(loaded, axis, unit, smoothing))
  const notFinite = $derived(new Set(curves.flatMap(({ marks = [] }) => marks.map(([, value]) => value))))
  const unplotted = $derived(
    xKey && !zoomed ? loaded.filter(({ points }) => !points.some(([, , , x]) => x !== undefined)).length : 0,
  )
  $effect(() => {
    if (!chosen && unplotted && unplotted === lines.length) unusable = defaultAxis
  })
  const along = $derived(xKey ?? (axis === 'step' ? ui.step : units[timeUnit]))
  const shown = $derived({
    log,
    range,
    zoom,
    isTime: axis === 'time',
    along,
  })

  function zoom(to: Range | undefined) {
    const refetch =
      series.some(({ count, points }) => count > points.length) &&
      !(axis === 'step' && series.some(isStepless))
    zoomed = to && { range: xKey ? to : [Math.floor(to[0] * unit), Math.ceil(to[1] * unit)], refetch }
  }
  async function download(type: 'csv' | 'png') {
    const content = await (type === 'csv' ? csvOf(loaded, xKey) : (enlarged ?? inline)?.picture())
    if (content) save(`${title}.${type}`, content)
  }
</script>

{#snippet band()}
  {#if curves.some(({ style }) => style === 'high')}<small>{t.groupHint}</small>{/if}
{/snippet}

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
  <Chart bind:this={inline} {...shown} label={title} {curves} {tools} height={200} sync={axis} />
  {@render band()}
  {#if xKey && unplotted}<p class="muted">{t.unplotted(unplotted, xKey)}</p>{/if}
  {#if reading.problem}<ProblemView problem={reading.problem} />{/if}
  {#if isFull}
    <Dialog open title={t.metrics} close={() => (isFull = false)}>
      <div class="stack">
        <ChartControls {metrics} />
        <Chart
          bind:this={enlarged}
          {...shown}
          label={title}
          {curves}
          {tools}
          height={Math.max(210, (innerHeight.current ?? 0) - 280)}
        />
        {@render band()}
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
