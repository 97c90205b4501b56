<script lang="ts">
  import Plus from '@lucide/svelte/icons/plus'
  import Server from '@lucide/svelte/icons/server'
  import Stethoscope from '@lucide/svelte/icons/stethoscope'
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { nodeState } from '../../../contract/cluster/node-state.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { pages } from '../../messages/app.ts'
  import { t as hosts } from '../../messages/hosts.ts'
  import { localized, paired } from '../../messages/localized.ts'
  import { t } from '../../messages/nodes.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import { bytes, percent, unknown } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import Meter from '../../ui/Meter.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import RichText from '../../ui/RichText.svelte'
  import Status from '../../ui/Status.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import GpuTiles from './GpuTiles.svelte'
  import NodeBadges from './NodeBadges.svelte'
  import { cpuLevel, diskLevel, type Level, memoryLevel } from './nodes.ts'

  const { cluster, login } = getConsole()
  const costs = $derived(paired(cluster.info?.failure_costs, cluster.info?.failure_cost_texts).map(localized))

  const columns: Column<Node>[] = [
    { key: 'name', title: words.name, text: (node) => node.name, by: (node) => node.name, link: true },
    { key: 'state', title: words.state, cell: state, by: nodeState },
    { key: 'cpu', title: words.cpu, cell: cpu, by: (node) => cpuLevel(node).value },
    { key: 'memory', title: words.memory, cell: memory, by: (node) => memoryLevel(node).value },
    { key: 'disk', title: words.disk, cell: disk, by: (node) => diskLevel(node).value, wideOnly: true },
    { key: 'gpus', title: t.gpus, cell: gpus, by: (node) => node.inventory?.gpus.length ?? null },
    { key: 'tasks', title: t.tasks, cell: tasks, by: (node) => node.tasks, end: true, wideOnly: true },
  ]
</script>

{#snippet state(node: Node)}
  <span class="state"><Status state={nodeState(node)} /> <NodeBadges {node} role /></span>
{/snippet}
{#snippet cpu(node: Node)}
  {@render bar(node.inventory ? t.cpus(node.inventory.cpu.cores) : 'CPU', cpuLevel(node))}
{/snippet}
{#snippet memory(node: Node)}{@render bar(bytes(node.inventory?.memory), memoryLevel(node))}{/snippet}
{#snippet disk(node: Node)}{@render bar(bytes(node.inventory?.disk.total), diskLevel(node))}{/snippet}
{#snippet bar(size: string, level: Level)}
  <div class="bar">
    <Meter label={size} {...level} text={percent(level.value === null ? null : level.value * 100)} />
  </div>
{/snippet}
{#snippet gpus(node: Node)}
  {#if node.inventory === null}{unknown}{:else if node.inventory.gpus.length === 0}<span class="muted">
      {t.none}
    </span>
  {:else}<GpuTiles {node} />{/if}
{/snippet}
{#snippet tasks(node: Node)}{node.tasks}{/snippet}

{#snippet add()}
  <Button icon={Stethoscope} href={href('doctor')}>{pages.doctor}</Button>
  <Button icon={Plus} href={href('addHosts')}>{hosts.addHosts}</Button>
{/snippet}

<PageHead title={t.nodes} {...login.may('joinTokens.create') ? { actions: add } : {}} />
<Card flush>
  {#if !cluster.loaded}
    <Loading />
  {:else if cluster.nodes.length}
    <div class="nodes">
      <Table
        label={t.nodes}
        rows={cluster.nodes}
        {columns}
        key={(node) => node.id}
        href={(node) => href('node', { name: node.name })}
      />
    </div>
  {:else}
    <EmptyState title={t.noNodes} icon={Server}>{t.joinsSoon}</EmptyState>
  {/if}
</Card>
<p class="legend">{t.legend}</p>
{#if login.isAdmin && costs.length}
  <Card title={t.failureCosts}>
    {#each costs as cost (cost)}<p><RichText text={cost} /></p>{/each}
  </Card>
{/if}

<style>
  /* Rows are taller, to fit a meter with its values above it. */
  .nodes :global(td) {
    height: calc(var(--row) * 1.4);
  }
  .bar {
    width: 7.25rem;
  }
  @media (width < 1100px) {
    .bar {
      width: 6.25rem;
    }
  }
  .state {
    display: inline-flex;
    align-items: center;
    gap: 0.5rem;
  }
  .legend {
    margin-block: 0.75rem;
    font-size: var(--size-s);
    color: var(--text-3);
  }
</style>
