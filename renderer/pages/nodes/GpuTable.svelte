<script lang="ts">
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { cards, gpuStates, t } from '../../messages/nodes.ts'
  import Badge from '../../ui/Badge.svelte'
  import Card from '../../ui/Card.svelte'
  import { bytes, percent, unknown } from '../../ui/format.ts'
  import Meter from '../../ui/Meter.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import { type GpuView, gpuViews } from './nodes.ts'

  const { node }: { node: Node } = $props()
  const { cluster } = getConsole()

  const columns: Column<GpuView>[] = [
    { key: 'card', title: cards.gpu, cell: card },
    { key: 'held', title: cards.allocatedTo, cell: held },
    { key: 'busy', title: cards.load, cell: busy },
    { key: 'memory', title: cards.memory, cell: memory },
    { key: 'heat', title: cards.temperature, cell: heat, end: true },
    { key: 'power', title: cards.power, cell: power, end: true, wideOnly: true },
  ]
</script>

{#snippet card({ gpu: device }: GpuView)}{device.index}
  <span class="model">{device.model} {device.mig?.profile}</span>
  {#if device.shared}<Badge tone="warn" title={cards.sharedWhy}>{cards.shared}</Badge>{/if}{/snippet}
{#snippet held({ tasks, state, fault }: GpuView)}
  {#each tasks as task (task)}
    {const experiment = $derived(cluster.experimentOf(task))}
    <div>
      {#if experiment}<a href={href('experiment', { id: experiment.id })}>
          {experiment.name}
        </a>{:else}{task}{/if}
    </div>
  {:else}<span title={fault}>{gpuStates[state]}</span>{/each}
  {#if fault}<div class="fault">{fault}</div>{/if}
{/snippet}
{#snippet busy(view: GpuView)}
  <div class="bar">
    <Meter
      slim
      bare
      label={cards.busy}
      value={view.utilization === null ? null : view.utilization / 100}
      text={percent(view.utilization)}
    />
  </div>
{/snippet}
{#snippet memory(view: GpuView)}
  <div class="bar">
    <Meter
      slim
      bare
      label={cards.memory}
      value={view.memory}
      text="{bytes(view.memoryUsed)} / {bytes(view.gpu.memory)}"
    />
  </div>
{/snippet}
{#snippet heat({ temperature }: GpuView)}{temperature === null
    ? unknown
    : `${Math.round(temperature)} °C`}{/snippet}
{#snippet power({ power: watts }: GpuView)}{watts === null ? unknown : `${Math.round(watts)} W`}{/snippet}

<Card title={t.gpus} flush>
  <Table label={t.gpus} rows={gpuViews(node)} {columns} key={(view) => view.gpu.uuid} />
</Card>

<style>
  .bar {
    width: 9rem;
    padding: 0.25rem 0;
  }
  @media (width < 1100px) {
    .bar {
      width: 6.75rem;
    }
  }
  .fault {
    max-width: 24rem;
    white-space: normal;
    color: var(--bad);
    font-size: var(--size-s);
  }
  .model {
    color: var(--text-2);
  }
</style>
