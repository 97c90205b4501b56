<script lang="ts">
  import type { LoadSpan, Node } from '../../../contract/cluster/nodes.ts'
  import { getConsole } from '../../app/context.ts'
  import { spans, t } from '../../messages/nodes.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import Chart from '../../ui/Chart.svelte'
  import type { Curve, Range } from '../../ui/chart-data.ts'
  import Choice from '../../ui/Choice.svelte'
  import Loading from '../../ui/Loading.svelte'
  import { timeLimit } from '../../ui/format.ts'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import { historyCurve } from './history.ts'

  const { node }: { node: Node } = $props()
  const { api, router } = getConsole()
  const known = Object.keys(spans) as LoadSpan[]
  const span = $derived(known.find((one) => one === router.query('span')) ?? '1h')
  const name = $derived(node.name)
  let zoomed = $state.raw<{ from: number; to: number }>()
  const zoom = (range?: Range) => (zoomed = range && { from: Math.floor(range[0]), to: Math.ceil(range[1]) })
  const reading = new Reading(async () => {
    const isAll = span === '10y' && !zoomed
    const load = await api.call('nodes.load', { params: { node: name }, query: { span, ...zoomed } })
    const { from, to, points } = load
    const range: Range | undefined = from && to ? [isAll ? (points[0]?.[0] ?? from) : from, to] : undefined
    return {
      ...load,
      range,
      overall: [words.cpu, words.memory, t.gpus].flatMap((label, at) =>
        historyCurve(
          load,
          label,
          points.map((point) => point[at + 1] ?? null),
        ),
      ),
      gpus: Object.entries(load.gpus ?? {}).flatMap(([uuid, values]) =>
        historyCurve(load, gpuName(uuid), values),
      ),
      disks: (load.disks ?? []).flatMap(({ path, free }) =>
        historyCurve(
          load,
          path,
          free.map((bytes) => bytes && bytes / 1024 ** 3),
        ),
      ),
    }
  })

  function gpuName(uuid: string): string {
    const gpu = node.inventory?.gpus.find((one) => one.uuid === uuid)
    return gpu ? `GPU ${gpu.index}` : uuid.slice(0, 12)
  }

  $effect(() => {
    void [name, zoomed]
    return poll(reading, span === '1h' ? 20_000 : 60_000)
  })
</script>

{#snippet chart(label: string, curves: readonly Curve[], scale: { upTo: number } | { fromZero: true })}
  <Chart {label} {curves} height={130} range={reading.value?.range} {zoom} sync="node" isTime {...scale} />
{/snippet}

<Card title={t.history}>
  {#snippet aside()}
    <Choice
      label={t.span}
      options={known.map((key) => ({ key, title: spans[key] }))}
      current={span}
      select={(key) => {
        zoom()
        router.setQuery({ span: key === '1h' ? undefined : key })
      }}
    />
  {/snippet}
  {#if reading.value}
    {const { overall, gpus, disks, every_seconds, save_error } = $derived(reading.value)}
    <div class="stack">
      {#if reading.problem}<ProblemView problem={reading.problem} />{/if}
      {@render chart(t.inPercent, overall, { upTo: 100 })}
      {#if gpus.length > 1}{@render chart(t.eachGpu, gpus, { upTo: 100 })}{/if}
      {#if disks.length}{@render chart(t.freeSpace, disks, { fromZero: true })}{/if}
    </div>
    <p>{t.historyNote(timeLimit(every_seconds))}</p>
    {#if save_error}<p role="alert">{t.historyUnsaved(save_error)}</p>{/if}
  {:else}<Loading problem={reading.problem} />{/if}
</Card>

<style>
  p {
    margin-top: 0.5rem;
    font-size: var(--size-s);
    color: var(--text-3);
  }
</style>
