<script lang="ts" module>
  /** Users keep their colors while the console is open, also after a visit to a job. */
  let colored = $state.raw<(string | null)[]>([])
</script>

<script lang="ts">
  import { onDestroy, untrack } from 'svelte'
  import ChartGantt from '@lucide/svelte/icons/chart-gantt'
  import ChevronLeft from '@lucide/svelte/icons/chevron-left'
  import ChevronRight from '@lucide/svelte/icons/chevron-right'
  import ZoomIn from '@lucide/svelte/icons/zoom-in'
  import ZoomOut from '@lucide/svelte/icons/zoom-out'
  import { getConsole } from '../../app/context.ts'
  import { pages } from '../../messages/app.ts'
  import { t } from '../../messages/timeline.ts'
  import Button from '../../ui/Button.svelte'
  import Choice from '../../ui/Choice.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import { seriesColor } from '../../ui/series-color.ts'
  import { timeText } from './describe.ts'
  import TimelineChart from './TimelineChart.svelte'
  import TimelineSummary from './TimelineSummary.svelte'
  import { defaultSpan, panned, presets, spanOf, type View, viewOf, zoomed } from './view.ts'
  import './timeline.css'

  const { api, cluster, router } = getConsole()
  const periods = (['hours', 'day', 'week', 'month'] as const).map((key) => ({
    key: String(presets[key]),
    title: t[key],
  }))
  let now = $state(Date.now() / 1000)
  const createdAt = $derived(cluster.info?.created_at)
  const chosenSpan = $derived(Number(router.query('span')))
  const span = $derived(chosenSpan || defaultSpan(createdAt, now))
  const isYoung = $derived(defaultSpan(createdAt, now) < presets.day)
  const from = $derived(Number(router.query('from')) || undefined)
  /** The view during a gesture. The address and the data follow when it pauses. */
  let draft = $state.raw<View>()
  const view = $derived(draft ?? viewOf(span, from, now))
  let highlighted = $state<string | null>()

  let previous: Promise<unknown> = Promise.resolve()
  let turns = 0
  // One request runs at a time, and views that were left meanwhile are skipped.
  const reading = new Reading(async () => {
    const turn = ++turns
    now = Date.now() / 1000
    await Promise.allSettled([previous])
    if (turn !== turns) return undefined
    const query = {
      from: new Date(view.from * 1000).toISOString(),
      to: new Date(view.to * 1000).toISOString(),
    }
    const read = await (previous = api.call('usage.timeline', { query }))
    colored = [...new Set([...colored, ...read.users.flatMap(({ user }) => user ?? [])])]
    return read
  })
  const timeline = $derived(reading.value)
  const isLoading = $derived(!reading.problem && (timeline?.from !== view.from || timeline.to !== view.to))
  $effect(() => {
    void [chosenSpan, from, isYoung]
    // A long period costs more to read, and changes less on the screen.
    return poll(reading, Math.max(15_000, untrack(() => spanOf(view)) / 5))
  })

  let timer: ReturnType<typeof setTimeout> | undefined
  onDestroy(() => clearTimeout(timer))
  function commit(nextSpan: number, nextFrom?: number): void {
    clearTimeout(timer)
    router.setQuery({ span: String(nextSpan), from: nextFrom?.toString() })
    draft = undefined
  }
  function show(next: View): void {
    draft = viewOf(spanOf(next), next.from, now)
    clearTimeout(timer)
    timer = setTimeout(() => commit(spanOf(view), view.from), 200)
  }
  function zoom(factor: number, around?: number): void {
    const next = zoomed(view, factor, around ?? (view.from + view.to) / 2)
    if (around ?? from ?? draft) show(next)
    else commit(spanOf(next))
  }
  function colorOf(user: string | null): string {
    if (highlighted !== undefined && user !== highlighted) return 'var(--line)'
    return colored.includes(user) ? seriesColor(colored.indexOf(user)) : 'var(--text-3)'
  }
</script>

<PageHead title={pages.timeline}>
  {#snippet below()}<p class="muted number">{timeText(view.from)} – {timeText(view.to)}</p>{/snippet}
  {#snippet actions()}
    <Choice label={t.period} options={periods} current={String(span)} select={(key) => commit(Number(key))} />
    <Button icon={ZoomOut} label={t.zoomOut} onclick={() => zoom(2)} />
    <Button icon={ZoomIn} label={t.zoomIn} onclick={() => zoom(0.5)} />
    <Button icon={ChevronLeft} label={t.earlier} onclick={() => show(panned(view, -0.5))} />
    <Button icon={ChevronRight} label={t.later} onclick={() => show(panned(view, 0.5))} />
    <Button onclick={() => commit(span)}>{t.goToNow}</Button>
  {/snippet}
</PageHead>
{#if reading.problem}<ProblemView problem={reading.problem} />{/if}
{#if timeline?.nodes.length}
  <div>
    <section class="gpu-timeline fills-page" aria-busy={isLoading}>
      <TimelineSummary {timeline} {colorOf} bind:highlighted />
      <TimelineChart {timeline} {view} {show} {zoom} {colorOf} />
    </section>
  </div>
{:else if timeline}<EmptyState title={t.noGpus} icon={ChartGantt} />
{:else if !reading.problem}<Loading />{/if}
