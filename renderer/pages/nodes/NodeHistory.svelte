<script lang="ts">
  import { untrack } from 'svelte'
  import type { LoadSpan, Node } from '../../../contract/cluster/nodes.ts'
  import { getConsole } from '../../app/context.ts'
  import { spans, t } from '../../messages/nodes.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import Chart from '../../ui/Chart.svelte'
  import type { Curve } from '../../ui/chart-data.ts'
  import Choice from '../../ui/Choice.svelte'
  import Loading from '../../ui/Loading.svelte'
  import { Reading } from '../../ui/read.svelte.ts'

  const { node }: { node: Node } = $props()
  const { api, router } = getConsole()
  const known = Object.keys(spans) as LoadSpan[]
  const span = $derived(known.find((one) => one === router.query('span')) ?? '1h')
  const reading = new Reading(() => api.call('nodes.load', { params: { node: node.name }, query: { span } }))
  const titles = [words.cpu, words.memory, t.gpus]
  const curves = $derived.by<Curve[]>(() => {
    const { points = [], every_seconds: every = 0 } = reading.value ?? {}
    return titles.flatMap((label, which) => {
      const drawn = points.flatMap((point, at): Curve['points'] => {
        const before = points[at - 1]?.[0] ?? point[0]
        // Leave a gap in the line for periods in which the agent was down.
        const gap: Curve['points'] = point[0] - before > 2 * every ? [[before + every, null]] : []
        return [...gap, [point[0], point[which + 1] ?? null]]
      })
      return drawn.some(([, value]) => value !== null) ? [{ label, points: drawn }] : []
    })
  })

  $effect(() => {
    void span
    untrack(() => void reading.refresh())
    const timer = setInterval(() => void reading.refresh(), 20_000)
    return () => clearInterval(timer)
  })
</script>

<Card title={t.history}>
  {#snippet aside()}
    <Choice
      label={t.span}
      options={known.map((key) => ({ key, title: spans[key] }))}
      current={span}
      select={(key) => router.setQuery({ span: key === '1h' ? undefined : key })}
    />
  {/snippet}
  {#if reading.value}
    <Chart label={t.inPercent} {curves} height={170} upTo={100} isTime />
    <p>{t.sinceStart}</p>
  {:else}<Loading problem={reading.problem} />{/if}
</Card>

<style>
  p {
    margin-top: 0.5rem;
    font-size: var(--size-s);
    color: var(--text-3);
  }
</style>
