<script lang="ts">
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { cards } from '../../messages/nodes.ts'
  import Badge from '../../ui/Badge.svelte'
  import Card from '../../ui/Card.svelte'
  import { bytes, unknown } from '../../ui/format.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import { gpuProcesses, type ProcessRow as Row } from './nodes.ts'

  const { node }: { node: Node } = $props()
  const { cluster } = getConsole()
  const rows = $derived(gpuProcesses(node))

  const columns: Column<Row>[] = [
    { key: 'card', title: cards.gpu, cell: card, by: (row) => row.gpu.index },
    { key: 'whose', title: cards.owner, cell: whose },
    { key: 'name', title: cards.process, cell: name, grow: true },
    { key: 'pid', title: cards.pid, text: ({ pid: number }) => number, end: true, wideOnly: true },
    { key: 'memory', title: cards.memory, cell: memory, end: true, by: (row) => row.memory ?? 0 },
  ]
</script>

{#snippet card({ gpu: { index, mig } }: Row)}{index}{mig ? ` ${mig.profile}` : ''}{/snippet}
{#snippet whose({ task, user, blocking }: Row)}
  {const experiment = $derived(cluster.experimentOf(task))}
  {#if experiment}<a href={href('experiment', { id: experiment.id })}>{experiment.name}</a>
  {:else if task}{task}
  {:else}{user ?? cards.unknownUser}
    {#if blocking}<Badge tone="warn" title={cards.foreignWhy}>{cards.foreign}</Badge>
    {:else}<Badge title={cards.outsideWhy}>{cards.outside}</Badge>{/if}{/if}
{/snippet}
{#snippet name({ name: program, kind }: Row)}<span class="mono">{program}</span>{kind === 'graphics'
    ? cards.graphics
    : ''}{/snippet}
{#snippet memory({ memory: used }: Row)}{used === null ? unknown : bytes(used)}{/snippet}

{#if rows.length}
  <Card title={cards.processesTitle} flush>
    <Table label={cards.processes} {rows} {columns} key={(row) => row.key} />
  </Card>
{/if}
