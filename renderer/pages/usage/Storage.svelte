<script lang="ts">
  import { untrack } from 'svelte'
  import type { StorageReport } from '../../../contract/cluster/storage.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { kindLabels, t as deletion } from '../../messages/deletion.ts'
  import { dataNames, t } from '../../messages/storage.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Facts from '../../ui/Facts.svelte'
  import { bytes, share } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import Meter from '../../ui/Meter.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import Status from '../../ui/Status.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import LargestDirectories from './LargestDirectories.svelte'
  import StorageByUser from './StorageByUser.svelte'

  type Row = StorageReport['largest'][number]
  const { api, login, notices, router } = getConsole()
  const user = $derived(router.query('user') || (login.user ?? ''))
  const of = $derived(router.query('of'))
  const reading = new Reading(() => api.call('storage.get', { params: { user } }))
  const report = $derived(reading.value)
  $effect(() => {
    if (user) untrack(() => void reading.refresh())
  })

  const columns: Column<Row>[] = [
    { key: 'name', title: words.experiment, text: (row) => row.name, link: true, grow: true },
    { key: 'state', title: words.state, cell: state },
    { key: 'created', title: words.created, cell: created, by: (row) => row.created_at, wideOnly: true },
    { key: 'outputs', title: t.outputs, cell: size, by: (row) => row.outputs, end: true },
    { key: 'code', title: t.code, cell: size, by: (row) => row.code, end: true },
  ]
  const resourceColumns: Column<StorageReport['resources'][number]>[] = [
    { key: 'name', title: words.name, text: (row) => row.name, link: true, grow: true },
    { key: 'kind', title: deletion.kind, text: (row) => kindLabels[row.kind] },
    { key: 'size', title: words.size, text: (row) => bytes(row.bytes), end: true },
  ]
  const directoriesOf = (of: string) => href('storageUsage', undefined, { user, of })

  async function prune() {
    await notices.outcome(() => api.call('storage.prune', { params: { user } }), t.pruned, t.notPruned)
    await reading.refresh()
  }
</script>

{#snippet state(row: Row)}<Status state={row.state} />{/snippet}
{#snippet created(row: Row)}<Time at={row.created_at} />{/snippet}
{#snippet size(row: Row, key: string)}{bytes(row[key as 'outputs' | 'code'])}{/snippet}

<div class="stack">
  {#if reading.problem || !report}<Loading problem={reading.problem} />
  {:else}
    <Card title={t.storageOf(report.user)}>
      {#snippet aside()}
        {#if report.uploads && login.may('storage.prune')}
          <ConfirmButton
            verb={t.prune}
            label={t.prune}
            title="{t.prune}?"
            effect={t.pruneEffect}
            act={prune}
          />
        {/if}
      {/snippet}
      <div class="stack usage">
        <Meter
          scarce
          label={t.used}
          value={share(report.used, report.limit) ?? 1}
          text={t.usedOf(bytes(report.used), bytes(report.limit))}
        />
        {#if report.used >= report.limit}<p class="full">{t.full}</p>{/if}
        <Facts
          facts={(['uploads', 'outputs', 'volumes', 'models', 'images', 'trash'] as const).map((part) => ({
            name: part === 'uploads' ? t.uploads : dataNames[part],
            value: bytes(report[part]),
          }))}
        />
      </div>
      <p class="hint">{t.hint}</p>
    </Card>
    {#if of}{#key user + of}<LargestDirectories {user} {of} />{/key}{/if}
    {#if !of && report.largest.length}
      <Card title={t.largest} flush>
        <Table
          label={t.largest}
          rows={report.largest}
          {columns}
          key={(row) => row.id}
          href={({ id }) => directoriesOf(id)}
        />
      </Card>
    {/if}
    {#if !of && report.resources.length}
      <Card title={t.largestResources} flush>
        <Table
          label={t.largestResources}
          rows={report.resources}
          columns={resourceColumns}
          key={({ kind, id }) => kind + id}
          href={({ kind, id }) =>
            kind === 'trash' ? href('trash', undefined, { owner: user }) : directoriesOf(`${kind}:${id}`)}
        />
      </Card>
    {/if}
  {/if}
  {#if login.may('quotas.put')}<StorageByUser version={report} />{/if}
</div>

<style>
  .usage {
    max-width: 40rem;
  }
  .full {
    color: var(--bad);
  }
  .hint {
    margin-top: 0.5rem;
    font-size: var(--size-s);
    color: var(--text-3);
  }
</style>
