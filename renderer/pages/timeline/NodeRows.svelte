<script lang="ts">
  import type { Timeline } from '../../../contract/cluster/timeline.ts'
  import { t } from '../../messages/timeline.ts'
  import { linkOf, rowTitle, titleOf } from './describe.ts'
  import { endOf, type Item, loadPaths, type Row } from './rows.ts'
  import { offset, placed, spanOf, type View } from './view.ts'

  interface Props {
    rows: Row[]
    timeline: Timeline
    view: View
    /** The width of the time axis, in pixels. */
    width: number
    selected: Item | undefined
    colorOf: (user: string | null) => string
  }
  const { rows, timeline, view, width, selected, colorOf }: Props = $props()
  const { node } = $derived(rows[0]!)
  const hasLoad = $derived(timeline.from > timeline.now || node.gpus.some(({ load }) => load.length))
  const notes = $derived([...node.models, node.state !== 'ready' && t[node.state], !hasLoad && t.noLoad])
  const viewBox = $derived(`0 0 ${spanOf(timeline) / timeline.load_step_seconds} 100`)
  const fitsTitle = (start: number, end: number) =>
    ((Math.min(end, timeline.to) - Math.max(start, timeline.from)) / spanOf(timeline)) * width > 44

  /** Only the nodes near the screen get their bars. */
  let isNear = $state(false)
  function observe(element: HTMLElement) {
    const options = { root: element.closest('.rows'), rootMargin: '200px' }
    const observer = new IntersectionObserver(
      (entries) => (isNear = !!entries.at(-1)?.isIntersecting),
      options,
    )
    observer.observe(element)
    return () => observer.disconnect()
  }
</script>

{#snippet part(item: Item, kind: string, start: number, end: number, hasTitle: boolean)}
  {#if start <= timeline.to && end >= timeline.from}
    <a
      class={[kind, { selected: item === selected, continues: end > timeline.to }]}
      href={linkOf(item)}
      tabindex="-1"
      draggable="false"
      data-key={item.key}
      style="{placed(timeline, start, end)};--lane:{item.lane}"
      style:--color={'user' in item.bar ? colorOf(item.bar.user) : undefined}
    >
      {#if hasTitle}<span>{titleOf(item)}</span>{/if}
    </a>
  {/if}
{/snippet}

{#snippet track({ items, gpu, lanes }: Row)}
  {const paths = $derived(loadPaths(gpu?.load ?? [], timeline))}
  <!-- Load without a bar comes from a process outside the cluster. -->
  {#if lanes === 1}<svg {viewBox} preserveAspectRatio="none"><path d={paths.busy} /></svg>{/if}
  {#each items as item, at (at)}
    {const { bar } = $derived(item)}
    {const fits = $derived(fitsTitle(bar.start, bar.end))}
    {@render part(item, 'state' in bar ? bar.state : 'reservation', bar.start, bar.end, fits)}
    {#if 'state' in bar && endOf(bar) > bar.end}
      {@render part(
        item,
        bar.limit ? 'limit' : 'unlimited',
        bar.end,
        endOf(bar),
        !fits && fitsTitle(bar.end, endOf(bar)),
      )}
    {/if}
  {/each}
  <!-- Fades the bars above the load curve. The jobs on a shared GPU all show its load. -->
  {#each { length: gpu ? lanes : 0 }, lane (lane)}
    <svg class="fade" {viewBox} preserveAspectRatio="none" style:--lane={lane}>
      <path d={paths.idle} /><path d={paths.unknown} opacity="0.55" />
    </svg>
  {/each}
{/snippet}

<div class="node" {@attach observe}>
  <h2>{node.name} <small class="muted">{notes.filter(Boolean).join(' · ')}</small></h2>
  {#each rows.filter(({ gpu, items }) => gpu ?? items.length) as row, at (at)}
    <div class="row" style:--lanes={row.lanes} aria-hidden="true">
      <span class="muted number">{row.gpu ? rowTitle(row) : t.reservation}</span>
      <div class="track">
        {#if isNear || selected}
          <!-- During a gesture, the bars move and stretch as one until new data arrives. -->
          <div
            style:left={offset(view, timeline.from)}
            style:width="{(spanOf(timeline) / spanOf(view)) * 100}%"
          >
            {@render track(row)}
          </div>
        {/if}
      </div>
    </div>
  {/each}
</div>
