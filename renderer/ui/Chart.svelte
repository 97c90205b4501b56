<script lang="ts">
  import 'uplot/dist/uPlot.min.css'
  import type { Snippet } from 'svelte'
  import { t } from '../messages/ui.ts'
  import { Chart } from './chart.ts'
  import { type Curve, type Range, tickText } from './chart-data.ts'
  import ChartLegend from './ChartLegend.svelte'
  import { dayOf, hourOf } from './format.ts'
  import { highlight } from './highlight.svelte.ts'

  interface Props {
    label: string
    curves: readonly Curve[]
    height?: number
    sync?: string
    /** The name of the x axis. Default: steps. */
    along?: string
    fromZero?: boolean
    /** The maximum of the y axis. */
    upTo?: number
    /** x is a time, in seconds since 1970. */
    isTime?: boolean
    log?: boolean
    /** The visible part of the x axis. `zoom` is called to change it. */
    range?: Range | undefined
    zoom?: (range: Range | undefined) => void
    /** Shown beside the title. The legend then moves below the plot. */
    tools?: Snippet
  }
  const {
    label,
    curves,
    height = 190,
    sync,
    along = t.step,
    fromZero = false,
    upTo,
    isTime = false,
    log = false,
    range,
    zoom,
    tools,
  }: Props = $props()
  let host: HTMLElement
  let chart = $state.raw<Chart>()
  const crowded = $derived(curves.filter(({ style }) => !style).length > (highlight.hasLegend ? 4 : 10))
  let cursor = $state<number | undefined>()

  $effect(() => {
    const created = new Chart(host, {
      curves: [],
      height,
      sync,
      along,
      fromZero,
      upTo,
      isTime,
      log,
      range,
      zoom,
      onFocus: crowded ? (name) => (highlight.label = name) : undefined,
      onCursor: (x) => (cursor = x),
    })
    chart = created
    return () => created.close()
  })
  $effect(() => chart?.update(curves))
  $effect(() => (void curves, chart?.highlight(highlight.label)))

  export const picture = async (): Promise<Blob | null | undefined> => chart?.picture(label)
  const position = (x: number) =>
    isTime
      ? `${dayOf(x * 1000)} ${hourOf(x * 1000)}`
      : `${along} ${tickText(x < 1 ? x : Number(x.toFixed(3)))}`
</script>

{#snippet legend()}
  <ChartLegend
    {curves}
    {cursor}
    {crowded}
    focused={highlight.label}
    alwaysNamed={!!tools}
    position={cursor === undefined ? '' : position(cursor)}
  />
{/snippet}

<figure aria-label={label}>
  <figcaption>
    <span class="title">{label}</span>
    {@render (tools ?? legend)()}
  </figcaption>
  <div class="plot" bind:this={host} style:height="{height}px"></div>
  {#if tools}{@render legend()}{/if}
</figure>

<style>
  figure {
    min-width: 0;
  }
  figcaption {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: 0.25rem 1rem;
    min-height: 1.4rem;
    margin-bottom: 0.25rem;
    font-size: var(--size-s);
  }
  .title {
    font-size: var(--size-m);
    font-weight: 570;
    overflow-wrap: anywhere;
  }
  .plot {
    position: relative;
    margin-inline-start: -0.5rem;
  }
  .plot :global(.u-select) {
    background: var(--accent-soft);
    opacity: 0.6;
  }
  .plot :global(.u-cursor-x) {
    border-color: var(--text-3);
  }
</style>
