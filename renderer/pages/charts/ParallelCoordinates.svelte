<script lang="ts">
  import { SvelteMap } from 'svelte/reactivity'
  import { t } from '../../messages/charts.ts'
  import type { Range } from '../../ui/chart-data.ts'
  import { describe, titleOf, valueOf } from '../runs/fields.ts'
  import RunLinks from '../runs/RunLinks.svelte'
  import type { Subject } from '../runs/subjects.ts'
  import { scaleOf, shorten } from './scale.ts'
  import { seriesColor } from '../../ui/series-color.ts'

  /** Draws one axis for each field, such as `params.lr` or `min.loss`. */
  const { subjects, fields }: { subjects: readonly Subject[]; fields: readonly string[] } = $props()
  const height = 310
  let width = $state(600)
  const axes = $derived(
    fields.map((field, at) => {
      const { positions, ticks } = scaleOf(subjects.map((subject) => valueOf(subject, field)))
      return { field, positions, ticks, x: ((at + 0.5) * width) / fields.length }
    }),
  )
  /** Missing values are drawn below the axis. */
  const top = (position = -0.08) => 30 + (1 - position) * (height - 56)
  /** The selected part of each axis, in pixels. */
  const brushes = new SvelteMap<string, Range>()
  let start = 0
  const selected = $derived(
    subjects.filter((_, at) =>
      axes.every(({ field, positions }) => {
        const [from, to] = brushes.get(field) ?? [0, height]
        return top(positions[at]) >= from && top(positions[at]) <= to
      }),
    ),
  )

  function pathOf(at: number): string {
    const bend = width / fields.length / 3
    return axes
      .map(
        ({ x, positions }, index) =>
          `${index ? `S${x - bend},${top(positions[at])} ` : 'M'}${x},${top(positions[at])}`,
      )
      .join('')
  }

  function brush(field: string, event: PointerEvent & { currentTarget: Element }) {
    const y = event.clientY - event.currentTarget.getBoundingClientRect().top
    if (event.type === 'pointerdown') {
      start = y
      brushes.delete(field)
      event.currentTarget.setPointerCapture(event.pointerId)
    } else if (event.currentTarget.hasPointerCapture(event.pointerId) && Math.abs(y - start) > 3)
      brushes.set(field, [Math.min(start, y), Math.max(start, y)])
  }
</script>

<div bind:clientWidth={width}>
  <svg width="100%" {height} role="group" aria-label={t.parallel}>
    {#each subjects as subject, at (subject.id)}
      <a href={subject.href} aria-label={subject.name} tabindex="-1">
        <title>{describe(subject, fields)}</title>
        <path
          d={pathOf(at)}
          opacity={selected.includes(subject) ? 0.65 : 0.07}
          style:stroke={seriesColor(subject.color ?? at)}
        />
      </a>
    {/each}
    {#each axes as { field, ticks, positions, x } (field)}
      {const [from, to] = $derived(brushes.get(field) ?? [0, 0])}
      <g transform="translate({x})">
        <text y="12" text-anchor="middle" font-weight="600">
          {shorten(titleOf(field), width / fields.length / 6)}
        </text>
        <line y1={top(0)} y2={top(1)} stroke="var(--text-3)" />
        {#each ticks as { position, text }, at (at)}<text x="6" y={top(position) + 4}>{text}</text>{/each}
        {#if positions.includes(undefined)}<text x="6" y={top() + 4}>{t.missing}</text>{/if}
        <rect x="-6" y={from} width="12" height={to - from} fill="var(--accent)" opacity="0.35" />
        <rect
          class="handle"
          role="presentation"
          x="-12"
          width="24"
          {height}
          onpointerdown={(event) => brush(field, event)}
          onpointermove={(event) => brush(field, event)}
        >
          <title>{titleOf(field)}</title>
        </rect>
      </g>
    {/each}
  </svg>
  {#if selected.length < subjects.length}<RunLinks subjects={selected} most={20} />{/if}
  <p>{t.brushHint}</p>
</div>

<style>
  text {
    font-size: 11px;
    fill: var(--text);
    stroke: var(--surface);
    stroke-width: 3;
    paint-order: stroke;
    user-select: none;
  }
  path {
    fill: none;
    stroke-width: 1.5;
  }
  path:hover {
    opacity: 1;
    stroke-width: 4;
  }
  .handle {
    fill: transparent;
    cursor: ns-resize;
    touch-action: none;
  }
  p {
    font-size: var(--size-s);
    color: var(--text-3);
  }
</style>
