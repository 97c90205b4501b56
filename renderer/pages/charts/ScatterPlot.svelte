<script lang="ts">
  import { t } from '../../messages/charts.ts'
  import { describe, titleOf, valueOf } from '../runs/fields.ts'
  import type { Subject } from '../runs/subjects.ts'
  import { scaleOf } from './scale.ts'
  import { seriesColor } from '../../ui/series-color.ts'

  /** `x` and `y` are fields, such as `params.lr` and `min.loss`. */
  const { subjects, x, y }: { subjects: readonly Subject[]; x: string; y: string } = $props()
  const height = 290
  let width = $state(400)
  const xs = $derived(scaleOf(subjects.map((subject) => valueOf(subject, x))))
  const ys = $derived(scaleOf(subjects.map((subject) => valueOf(subject, y))))
  const margin = $derived(10 + 6.5 * Math.max(3, ...ys.ticks.map(({ text }) => text.length)))
  const left = (position: number) => margin + 16 + position * (width - margin - 44)
  const top = (position: number) => 10 + (1 - position) * (height - 58)
</script>

<div bind:clientWidth={width}>
  <svg width="100%" {height} role="group" aria-label={t.scatter}>
    {#each ys.ticks as { position, text }, at (at)}
      <line x1={margin} x2={width} y1={top(position)} y2={top(position)} stroke="var(--line)" />
      <text x={margin - 6} y={top(position) + 4} text-anchor="end">{text}</text>
    {/each}
    {#each xs.ticks as { position, text }, at (at)}
      <text x={left(position)} y={height - 24} text-anchor="middle">{text}</text>
    {/each}
    <text x={left(0.5)} y={height - 6} text-anchor="middle">{titleOf(x)}</text>
    {#each subjects as subject, at (subject.id)}
      {#if xs.positions[at] !== undefined && ys.positions[at] !== undefined}
        <a href={subject.href} aria-label={subject.name} tabindex="-1">
          <title>{describe(subject, [x, y])}</title>
          <circle
            cx={left(xs.positions[at])}
            cy={top(ys.positions[at])}
            r="4.5"
            style:fill={seriesColor(subject.color ?? at)}
          />
        </a>
      {/if}
    {/each}
  </svg>
</div>

<style>
  text {
    font-size: 11px;
    fill: var(--text-3);
  }
  circle {
    fill-opacity: 0.8;
    stroke: var(--surface);
  }
  circle:hover {
    stroke: var(--text);
  }
</style>
