<script lang="ts">
  import { tick } from 'svelte'
  import type { Timeline } from '../../../contract/cluster/timeline.ts'
  import { getConsole } from '../../app/context.ts'
  import { pages } from '../../messages/app.ts'
  import { t } from '../../messages/timeline.ts'
  import { dayOf, hourOf } from '../../ui/format.ts'
  import { detailsOf, linkOf, titleOf } from './describe.ts'
  import { attachGestures } from './gestures.ts'
  import NodeRows from './NodeRows.svelte'
  import { moved, rowsOf } from './rows.ts'
  import { offset, panned, placed, spanOf, ticksOf, type View } from './view.ts'

  interface Props {
    timeline: Timeline
    view: View
    show: (view: View) => void
    zoom: (factor: number, around?: number) => void
    colorOf: (user: string | null) => string
  }
  const { timeline, view, show, zoom, colorOf }: Props = $props()
  const { router } = getConsole()
  const id = $props.id()
  let chart: HTMLElement
  let axis: HTMLElement
  let width = $state(800)
  const ticks = $derived(ticksOf(view, width / 70))
  const pixels = (seconds: number) => (Math.abs(seconds) / spanOf(view)) * width
  const hasSpace = (at: number) =>
    pixels(at - timeline.now) > 44 && pixels(Math.min(at - view.from, view.to - at)) > 20
  const nodes = $derived(timeline.nodes.map(rowsOf))
  const items = $derived(new Map(nodes.flat().flatMap((row) => row.items.map((item) => [item.key, item]))))
  let selection = $state<string>()
  const selected = $derived(items.get(selection ?? ''))
  let tip = $state({ x: 0, y: 0 })

  function point({ target, clientX: x, clientY: y }: PointerEvent): void {
    selection = (target as Element).closest<HTMLElement>('[data-key]')?.dataset.key
    tip = { x, y }
  }

  async function select(key: string): Promise<void> {
    selection = key
    await tick()
    const bar = chart.querySelector('.selected')
    bar?.scrollIntoView({ block: 'nearest' })
    const { x = 0, y = 0, height = 0 } = bar?.getBoundingClientRect() ?? {}
    tip = { x, y: y + height / 2 }
  }

  function onkeydown(event: KeyboardEvent): void {
    const { key, shiftKey } = event
    if (event.ctrlKey || event.metaKey || event.altKey) return
    const time =
      selected && (Math.max(selected.bar.start, view.from) + Math.min(selected.bar.end, view.to)) / 2
    const next = moved(nodes.flat(), selected, key, time ?? timeline.now)
    const link = selected && linkOf(selected)
    if (shiftKey && /Left|Right/.test(key)) show(panned(view, key === 'ArrowLeft' ? -0.25 : 0.25))
    else if (next) void select(next.key)
    else if (['+', '=', '-'].includes(key)) zoom(key === '-' ? 2 : 0.5, time)
    else if (key === 'Enter' && link) router.go(link)
    else if (key === 'Escape') selection = undefined
    else return
    event.preventDefault()
  }
</script>

<!-- Thousands of bars share one tab stop. Screen readers get the selected one from the status below. -->
<!-- svelte-ignore a11y_no_noninteractive_tabindex, a11y_no_noninteractive_element_interactions -->
<div
  class="rows"
  role="application"
  tabindex="0"
  aria-label={pages.timeline}
  aria-describedby={id}
  bind:this={chart}
  {onkeydown}
  onfocusin={() => chart.focus()}
  onpointermove={point}
  onpointerleave={() => (selection = undefined)}
  onblur={() => (selection = undefined)}
  {@attach (element) =>
    attachGestures(element, { view: () => view, show, axis: () => axis.getBoundingClientRect() })}
>
  <div class="axis number" aria-hidden="true">
    <div bind:this={axis} bind:clientWidth={width}>
      {#each ticks.filter(({ at }) => hasSpace(at)) as { at, isDay } (at)}
        <span class={{ day: isDay }} style:left={offset(view, at)}>
          {(isDay ? dayOf : hourOf)(at * 1000)}
        </span>
      {/each}
      <b style:left={offset(view, timeline.now)}>{t.now}</b>
    </div>
  </div>
  <div class="nodes">
    <div class="lines">
      <div class="future" style={placed(view, timeline.now, Infinity)}></div>
      {#each ticks as { at } (at)}<div style:left={offset(view, at)}></div>{/each}
      <div class="now" style:left={offset(view, timeline.now)}></div>
    </div>
    {#each nodes as rows, at (at)}
      <NodeRows
        {rows}
        {timeline}
        {view}
        {width}
        {colorOf}
        selected={selected && rows.includes(selected.row) ? selected : undefined}
      />
    {/each}
  </div>
</div>
<div role="status">
  {#if selected}
    <div
      class={['tip number', { above: tip.y > innerHeight - 180 }]}
      style:--x="{tip.x}px"
      style:top="{tip.y}px"
    >
      <strong>{titleOf(selected)}</strong>
      {#each detailsOf(selected, timeline) as line, at (at)}<p>{line}</p>{/each}
    </div>
  {/if}
</div>
<footer class="muted">
  {#each ['busy', 'idle', 'noLoad', 'outside', 'limit', 'announced', 'reservation'] as const as kind (kind)}
    <span><i class={kind}></i>{t[kind]}</span>
  {/each}
  <p {id}>{t.keys}</p>
</footer>
