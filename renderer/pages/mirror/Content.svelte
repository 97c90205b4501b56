<script lang="ts">
  import Archive from '@lucide/svelte/icons/archive'
  import { type MirrorItem, namesOf } from '../../../contract/mirror/content.ts'
  import { getConsole } from '../../app/context.ts'
  import { t, types } from '../../messages/mirror.ts'
  import { sentence } from '../../ui/sentence.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import { bytes, short } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import SearchField from '../../ui/SearchField.svelte'
  import Select from '../../ui/Select.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'

  /** Lists the content of the import `id`, or else all that the user gets. */
  const { id }: { id?: string } = $props()
  const { api } = getConsole()
  const reading = new Reading(() => api.call('mirror.content', { query: { import: id } }))
  void reading.refresh()
  let search = $state('')
  let chosen = $state('')
  /** pip treats these characters as the same. */
  const folded = (text: string) => text.trim().toLowerCase().replaceAll(/[_.]/g, '-')
  const rows = $derived(
    (reading.value?.items ?? []).filter(
      (row) => (!chosen || row.type === chosen) && folded(namesOf(row)).includes(folded(search)),
    ),
  )
  const isCommit = ({ type }: MirrorItem) => type === 'model' || type === 'dataset'
  const columns: Column<MirrorItem>[] = [
    { key: 'name', title: words.name, cell: name, by: (row) => row.name, grow: true },
    { key: 'type', title: t.type, text: (row) => types[row.type], by: (row) => row.type },
    { key: 'version', title: t.version, text: (row) => (isCommit(row) ? short(row.version) : row.version) },
    { key: 'published', title: t.published, text: (row) => row.uploaded_at?.slice(0, 10) ?? '' },
    { key: 'size', title: words.size, text: (row) => bytes(row.bytes), by: (row) => row.bytes, end: true },
  ]
  const options = [['', t.allTypes] as const, ...Object.entries(types)]
</script>

{#snippet name(row: MirrorItem)}
  {namesOf(row)}
  {#if row.private}<Badge tone="warn" title={t.privateHint}>{t.private}</Badge>{/if}
{/snippet}

{#each reading.value?.conflicts ?? [] as conflict, at (at)}
  <p>
    {#if conflict.code === 'replaces'}<Badge tone="bad">{t.conflict}</Badge>{/if}
    {sentence(conflict)}
  </p>
{/each}
<Card flush>
  {#if reading.value?.items.length}
    <div class="sheet-top">
      <SearchField label={t.search} hint={words.name} text={search} change={(text) => (search = text)} />
      <Select label={t.type} {options} current={chosen} select={(type) => (chosen = type)} />
    </div>
    {#if rows.length}
      <Table
        label={t.content}
        {rows}
        {columns}
        key={(row) => `${row.type} ${row.name} ${row.version} ${row.private}`}
      />
    {:else}<EmptyState title={t.noMatch} />{/if}
  {:else if reading.value}
    <EmptyState
      title={t.noContent}
      icon={Archive}
      command="submarine mirror add hf://google-bert/bert-base-uncased einops"
    >
      {t.fillHint}
    </EmptyState>
  {:else}<Loading problem={reading.problem} />{/if}
</Card>
