<script lang="ts">
  import type { DeletionPlan, Dependant, PlannedObject } from '../../contract/data/deletion.ts'
  import { getConsole } from '../app/context.ts'
  import { effects, kindLabels, t } from '../messages/deletion.ts'
  import { words } from '../messages/words.ts'
  import Badge from './Badge.svelte'
  import Facts from './Facts.svelte'
  import { bytes, unknown } from './format.ts'
  import Table from './Table.svelte'
  import type { Column } from './table.ts'
  import Time from './Time.svelte'

  const { plan }: { plan: DeletionPlan } = $props()
  const { login } = getConsole()
  const { quota, disk } = $derived(plan.freed)
  const owners = $derived(new Set(plan.objects.map(({ action, owner }) => action !== 'keep' && owner)))
  const others = $derived([...owners].filter((owner) => owner && owner !== login.user))
  const facts = $derived([
    {
      name: t.quotaFreed,
      value: quota.map((one) => `${bytes(one.bytes)} (${one.user})`).join(', ') || bytes(0),
    },
    ...(disk === null ? [] : [{ name: t.diskFreed, value: t.onAllNodes(bytes(disk)) }]),
    ...(plan.restorable_until ? [{ name: t.restorableUntil, value: until }] : []),
  ])

  type Row = PlannedObject | Dependant
  const shared: Column<Row>[] = [
    { key: 'kind', title: t.kind, text: ({ kind }) => kindLabels[kind] ?? kind },
    { key: 'name', title: words.name, cell: name, grow: true },
    { key: 'owner', title: words.owner, text: ({ owner }) => owner ?? unknown },
  ]
  const objectColumns: Column<PlannedObject>[] = [
    ...shared,
    { key: 'size', title: words.size, text: (row) => bytes(row.bytes || null), end: true },
    { key: 'effect', title: t.effect, cell: effect },
  ]
  const dependantColumns: Column<Dependant>[] = [...shared, { key: 'reason', title: t.reason, cell: reason }]
  const tones = { trash: 'neutral', delete: 'bad', stop: 'warn', keep: 'good' } as const
  /** Rows have no unique field: two private dependants can be equal. */
  const positionIn = (rows: readonly Row[]) => (row: Row) => String(rows.indexOf(row))
</script>

{#snippet name(row: Row)}
  <span class="whole">
    {#if 'count' in row}
      {row.name ?? t.items(row.count)}
      {#if row.name && row.kind === 'outputs' && row.count > 1}<small>{t.files(row.count)}</small>
      {:else if row.kind === 'experiment'}<small>{row.id}</small>{/if}
    {:else}{row.name ?? t.private}{/if}
  </span>
{/snippet}
{#snippet effect({ action }: PlannedObject)}<Badge tone={tones[action]}>{effects[action]}</Badge>{/snippet}
{#snippet reason(row: Dependant)}
  {row.reason === 'pinned' || row.reason === 'active' ? t[row.reason] : t[row.reason](row.target)}
  {#if row.fallback}<small>{t.fallback(row.fallback)}</small>{/if}
  {#if row.blocks}<Badge tone="warn">{t.blocks}</Badge>{/if}
{/snippet}
{#snippet until()}<Time at={plan.restorable_until} />{/snippet}

{#if plan.freed.estimated}<p>{t.estimated}</p>{/if}
{#if others.length}<strong>{t.othersWork(others.join(', '))}</strong>{/if}
<div>
  <Table label={t.objects} rows={plan.objects} columns={objectColumns} key={positionIn(plan.objects)} />
</div>
{#if plan.dependants.length}
  <h3>{t.dependants}</h3>
  <div>
    <Table
      label={t.dependants}
      rows={plan.dependants}
      columns={dependantColumns}
      key={positionIn(plan.dependants)}
    />
  </div>
{/if}
<Facts {facts} />
<p>{plan.restorable_until ? t.freedLater : t.cannotUndo}</p>

<style>
  div {
    max-height: 35vh;
    overflow-y: auto;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    color: var(--text);
  }
</style>
