<script lang="ts">
  import { figuresFor } from '../../ui/format.ts'
  import { seriesColor } from '../../ui/series-color.ts'
  import { lowerIsBetter } from '../runs/fields.ts'
  import type { Subject } from '../runs/subjects.ts'
  import { colored } from './layout.ts'

  /** Ranks runs by a metric that each has logged once. */
  const { key, subjects, group }: { key: string; subjects: readonly Subject[]; group: string } = $props()
  const cost = (value: number) => (Number.isNaN(value) ? Infinity : lowerIsBetter(key) ? value : -value)
  const bars = $derived(
    colored(subjects, group)
      .filter(({ metrics }) => metrics.has(key))
      .map((one) => ({ ...one, value: Number(one.metrics.get(key)?.last) }))
      .sort((a, b) => cost(a.value) - cost(b.value)),
  )
  const figure = $derived(figuresFor(bars.map(({ value }) => value)))
  const finite = $derived([0, ...bars.map(({ value }) => value).filter(Number.isFinite)])
  const [min, max] = $derived([Math.min(...finite), Math.max(...finite)])
  const percent = (size: number) => `${Number.isFinite(size) ? (100 * size) / (max - min || 1) : 0}%`
</script>

<figure aria-label={key}>
  <figcaption class="plain-text">{key}</figcaption>
  <ol>
    {#each bars as { id, name, href, color, value } (id)}
      <li>
        <a {href} title={name}>{name}</a>
        <i
          style:margin-inline-start={percent(Math.min(value, 0) - min)}
          style:width={percent(Math.abs(value))}
          style:background={seriesColor(color)}
        ></i>
        <span class="number" title={String(value)}>{figure(value)}</span>
      </li>
    {/each}
  </ol>
</figure>

<style>
  figcaption {
    font-weight: 570;
  }
  ol {
    max-height: 12.75rem;
    overflow-y: auto;
    font-size: var(--size-s);
  }
  li {
    display: grid;
    grid-template-columns: 45% 1fr 3.75rem;
    align-items: center;
    gap: 0.5rem;
    height: 1.5rem;
  }
  a {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
    color: var(--text-2);
  }
  i {
    height: 0.6rem;
    border-radius: 2px;
  }
</style>
