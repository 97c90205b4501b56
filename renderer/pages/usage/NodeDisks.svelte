<script lang="ts">
  import { partsOf, percentUsed } from '../../../contract/cluster/disks.ts'
  import type { Disk } from '../../../contract/cluster/nodes.ts'
  import type { DiskShare } from '../../../contract/cluster/storage.ts'
  import { getConsole } from '../../app/context.ts'
  import { diskParts, t } from '../../messages/admin-home.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import { bytes } from '../../ui/format.ts'
  import Meter from '../../ui/Meter.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'

  type Row = Disk & { node: string; stored: number }

  /** `stored` has the cluster's data by node. Without it, the contents are not shown. */
  const { stored }: { stored: readonly DiskShare[] | undefined } = $props()
  const { cluster } = getConsole()
  const rows = $derived(
    cluster.nodes.flatMap(({ name, usage }) =>
      (usage?.disks ?? []).map((disk, at): Row => ({
        ...disk,
        node: name,
        stored: at ? 0 : (stored?.find((one) => one.name === name)?.bytes ?? 0),
      })),
    ),
  )
  const columns = $derived<Column<Row>[]>([
    { key: 'node', title: words.node, cell: place, by: (row) => row.node },
    { key: 'used', title: t.used, cell: used, by: percentUsed },
    { key: 'free', title: t.free, text: (row) => bytes(row.free), by: (row) => row.free, end: true },
    ...(stored ? [{ key: 'contents', title: t.contents, cell: contents, grow: true }] : []),
  ])
</script>

{#snippet place({ node, path }: Row)}{node}<small title={path}>
    {path.length > 40 ? `…${path.slice(-39)}` : path}
  </small>{/snippet}
{#snippet used(row: Row)}
  <div style:min-width="11rem">
    <Meter
      slim
      bare
      scarce
      label={t.used}
      value={percentUsed(row) / 100}
      text="{percentUsed(row)}% · {bytes(row.used)} / {bytes(row.used + row.free)}"
    />
  </div>
{/snippet}
{#snippet contents(row: Row)}
  <span class="wraps">
    {partsOf(row, row.stored)
      .map(([part, size]) => `${diskParts[part]} ${bytes(size)}`)
      .join(' · ')}
  </span>
{/snippet}

<div style:margin-bottom="var(--gap)">
  <Card title={t.disks} flush>
    <Table label={t.disks} {rows} {columns} key={({ node, path }) => node + path} />
  </Card>
</div>
