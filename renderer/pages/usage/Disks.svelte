<script lang="ts">
  import { type DiskGroup, diskGroups, type DiskShare } from '../../../contract/cluster/storage.ts'
  import { getConsole } from '../../app/context.ts'
  import { dataNames, t } from '../../messages/storage.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import { bytes } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import Retention from './Retention.svelte'
  import NodeDisks from './NodeDisks.svelte'

  const { api, login } = getConsole()
  const reading = new Reading(() => api.call('storage.disks', {}))
  $effect(() => poll(reading, 60_000))

  const titles = { team: words.team, user: words.user, category: t.category, node: words.node }
  const columnsOf = (group: DiskGroup): Column<DiskShare>[] => [
    { key: group, title: titles[group], cell: name, by: (row) => row.name, grow: true },
    { key: 'size', title: words.size, cell: size, by: (row) => row.bytes, end: true },
    ...(group === 'node' ? [] : [{ key: 'disk', title: t.withReplicas, cell: disk, end: true }]),
  ]
</script>

{#snippet name(row: DiskShare, group: string)}
  {group === 'category' ? dataNames[row.name as keyof typeof dataNames] : (row.name ?? t.unassigned)}
{/snippet}
{#snippet size({ bytes: used, limit }: DiskShare)}
  <span class={{ full: used >= (limit ?? Infinity) }}>
    {limit === null ? bytes(used) : t.usedOf(bytes(used), bytes(limit))}
  </span>
{/snippet}
{#snippet disk(row: DiskShare)}{bytes(row.disk_bytes)}{/snippet}

<NodeDisks stored={login.isAdmin ? reading.value?.node : undefined} />
<p>{login.may('quotas.put') ? t.allData : t.ownData}</p>
<div class="cards">
  {#if reading.problem || !reading.value}<Loading problem={reading.problem} />
  {:else}
    {#each diskGroups as group (group)}
      {const label = $derived(t.by(titles[group]))}
      <Card title={label} flush>
        <Table {label} rows={reading.value[group]} columns={columnsOf(group)} key={(row) => row.name ?? ''} />
      </Card>
    {/each}
  {/if}
</div>
<Retention />

<style>
  .cards {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, max(26rem, 40%)), 1fr));
    gap: var(--gap);
    margin-block: var(--gap);
  }
  .full {
    color: var(--bad);
  }
</style>
