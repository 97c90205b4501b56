<script lang="ts">
  import { t } from '../../messages/media.ts'
  import { ticksOf } from '../../ui/chart-data.ts'
  import { figure } from '../../ui/format.ts'
  import { seriesColor } from '../../ui/series-color.ts'
  import { type extentOf, type Histogram, medianOf, rowCount, rowsOf, shadesOf, spansOf } from './heat-map.ts'

  /** Shows histograms by step. The bars at the side are those of the last step, or of the one under the pointer. */
  interface Props {
    label: string
    histograms: readonly Histogram[]
    extent: ReturnType<typeof extentOf>
    color: number
  }
  const { label, histograms, extent, color }: Props = $props()
  const [min, max] = $derived(extent.values)
  const columns = $derived(histograms.map((one) => rowsOf(one, extent.values)))
  const spans = $derived(spansOf(histograms, extent.steps))
  const shades = $derived(shadesOf(columns, spans))
  let pointed = $state(-1)
  const at = $derived(histograms[pointed] ? pointed : histograms.length - 1)
  const current = $derived(histograms[at])
  const bars = $derived(columns[at]?.map((share, row) => `M103,${row}h${share * 17}v1H103z`).join(''))
  const short = (value?: number) => figure(value && Number(value.toPrecision(3)))

  function point({ currentTarget, clientX }: PointerEvent) {
    const { left, width } = (currentTarget as Element).getBoundingClientRect()
    pointed = spans.findIndex(([, right]) => right >= (120 * (clientX - left)) / width)
  }
</script>

<figure aria-label={label} class="number">
  <div class="ticks" aria-hidden="true">
    {#each ticksOf(min, max, false) as tick (tick)}
      <span style:top="{(100 * (max - tick)) / (max - min)}%">{figure(tick)}</span>
    {/each}
  </div>
  <svg
    viewBox="0 0 120 {rowCount}"
    preserveAspectRatio="none"
    shape-rendering="crispEdges"
    aria-hidden="true"
    style:fill={seriesColor(color)}
    onpointermove={point}
    onpointerleave={() => (pointed = -1)}
  >
    <rect width="100" height={rowCount} fill="var(--sunken)" />
    {#each shades as d, shade (shade)}<path {d} opacity={(shade + 1) / shades.length} />{/each}
    <path d={bars} opacity="0.7" />
    {#if spans[pointed]}{const [left, right] = $derived(spans[pointed]!)}
      <rect x={left} width={right - left} height={rowCount} fill="var(--text)" opacity="0.2" />
    {/if}
  </svg>
  {#if current}
    <div class="steps" aria-hidden="true">
      {#each new Set(extent.steps) as step (step)}<span>{step}</span>{/each}
    </div>
    <figcaption>
      {t.distribution(
        current.step,
        short(medianOf(current)),
        short(current.bins[0]?.from),
        short(current.bins.at(-1)?.to),
      )}
    </figcaption>
  {/if}
</figure>

<style>
  figure {
    display: grid;
    grid-template-columns: 3.25rem minmax(0, 1fr);
    margin-top: 0.35rem;
    font-size: 11px;
    color: var(--text-3);
  }
  svg {
    width: 100%;
    height: 7.5rem;
  }
  .ticks {
    position: relative;
  }
  .ticks span {
    position: absolute;
    right: 0.35rem;
    translate: 0 -50%;
    white-space: nowrap;
  }
  .steps {
    display: flex;
    grid-column: 2;
    justify-content: space-between;
    width: calc(100% / 1.2);
  }
  figcaption {
    grid-column: 1 / -1;
    min-height: 2lh;
  }
</style>
