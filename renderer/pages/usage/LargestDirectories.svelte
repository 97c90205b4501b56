<script lang="ts">
  import { browsableKinds, type StorageReport } from '../../../contract/cluster/storage.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t as files } from '../../messages/files.ts'
  import { t as common } from '../../messages/resources.ts'
  import { t } from '../../messages/storage.ts'
  import { t as volumes } from '../../messages/volumes.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import { bytes } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'

  type Row = NonNullable<StorageReport['directories']>[number]
  /** `of` is an experiment's ID, or `KIND:OWNER/NAME`. Both properties are read once. */
  const { user, of }: { user: string; of: string } = $props()
  const { api, router } = getConsole()
  const leaving = new AbortController()
  const reading = new Reading(() =>
    api.call('storage.get', { params: { user }, query: { of }, signal: leaving.signal }),
  )
  void reading.refresh()
  $effect(() => () => leaving.abort())
  const rows = $derived(reading.value?.directories)
  const kind = $derived(browsableKinds.find((one) => of.startsWith(`${one}:`)))
  const id = $derived(of.slice(of.indexOf(':') + 1))
  const name = $derived(reading.value?.largest.find((one) => one.id === id)?.name ?? id)

  const placeOf = ({ task, version, conflict }: Row) =>
    task ?? (version ? common.history(version) : conflict && volumes.conflict(conflict))
  const columns: Column<Row>[] = [
    { key: 'path', title: t.directory, text: (row) => row.path || t.allFiles, link: true, grow: true },
    { key: 'place', title: t.place, text: placeOf },
    { key: 'files', title: t.files, text: (row) => row.files, by: (row) => row.files, end: true },
    { key: 'size', title: words.size, text: (row) => bytes(row.bytes), by: (row) => row.bytes, end: true },
  ]
  const pageWith = (query = {}) =>
    kind ? href(`${kind}s`, undefined, { [kind]: id, ...query }) : href('experiment', { id }, query)
  const browserOf = ({ path, task, version, conflict }: Row) =>
    pageWith({ tab: kind ? 'files' : 'artifacts', task, version, conflict, path })
</script>

<Card title={t.directoriesOf(name)} flush>
  {#snippet aside()}
    <span class="toolbar">
      <Button small href={pageWith()}>{t.open(name)}</Button>
      <Button small onclick={() => router.turnTo({ of: undefined })}>{t.back}</Button>
    </span>
  {/snippet}
  {#if !rows}<Loading problem={reading.problem} />
  {:else if rows.length}
    <Table label={t.directoriesOf(name)} {rows} {columns} key={browserOf} href={browserOf} />
  {:else}<EmptyState title={files.noFiles} />{/if}
</Card>
