<script lang="ts">
  import FlaskConical from '@lucide/svelte/icons/flask-conical'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { kinds, t } from '../../messages/overview.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import { unknown } from '../../ui/format.ts'
  import Status from '../../ui/Status.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import DemoButton from './DemoButton.svelte'
  import type { Work } from './my-work.ts'

  const { work }: { work: readonly Work[] } = $props()
  const { login } = getConsole()
  const mayCreate = $derived(login.may('experiments.create'))
  const rows = $derived(work.slice(0, 8))

  function nodesOf({ nodes }: Work): string {
    const [first, ...more] = new Set(nodes.filter(Boolean))
    return (first ?? unknown) + (more.length ? ` +${more.length}` : '')
  }
  const columns: Column<Work>[] = [
    { key: 'state', title: words.state, cell: state },
    { key: 'name', title: words.name, cell: name, link: true },
    { key: 'details', title: t.details, cell: details, grow: true },
    { key: 'gpus', title: t.gpus, text: ({ gpus }) => gpus || unknown, end: true },
    { key: 'node', title: words.node, text: nodesOf },
    { key: 'created', title: words.created, cell: created, end: true, wideOnly: true },
  ]
</script>

{#snippet state(row: Work)}<Status state={row.state} />{/snippet}
{#snippet name(row: Work)}<span class="name" title={row.name}>{row.name}</span><small>
    {kinds[row.kind]}
  </small>{/snippet}
{#snippet details(row: Work)}<div class="details" title={row.details}>{row.details || unknown}</div>{/snippet}
{#snippet created(row: Work)}<Time at={row.created_at} relative />{/snippet}
{#snippet actions()}<DemoButton />{/snippet}

<Card title={t.mine} flush>
  {#snippet aside()}
    {#if work.length > rows.length}<a href={href('experiments')}>{t.more(work.length - rows.length)}</a>{/if}
  {/snippet}
  {#if rows.length}
    <Table
      label={t.mine}
      {rows}
      {columns}
      key={(row) => row.at + row.name + row.created_at}
      href={(row) => row.at}
    />
  {:else}
    <EmptyState title={t.noWork} icon={FlaskConical} {...mayCreate ? { actions } : {}}>
      {login.me && !mayCreate ? t.readOnly : t.firstExperiment}
    </EmptyState>
  {/if}
</Card>

<style>
  .name {
    display: inline-block;
    max-width: 11rem;
    overflow: hidden;
    text-overflow: ellipsis;
    vertical-align: bottom;
  }
  .details {
    display: -webkit-box;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 2;
    line-clamp: 2;
    overflow: hidden;
    white-space: normal;
    overflow-wrap: anywhere;
    font-size: var(--size-s);
    color: var(--text-2);
  }
</style>
