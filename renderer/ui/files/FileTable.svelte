<script lang="ts">
  import Download from '@lucide/svelte/icons/download'
  import File from '@lucide/svelte/icons/file'
  import Symlink from '@lucide/svelte/icons/file-symlink'
  import Directory from '@lucide/svelte/icons/folder'
  import Trash2 from '@lucide/svelte/icons/trash-2'
  import { t } from '../../messages/files.ts'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import { inDesktop } from '../../api/desktop.ts'
  import { downloads } from '../../state/downloads.svelte.ts'
  import Button from '../Button.svelte'
  import { bytes } from '../format.ts'
  import { inOrder } from '../order.ts'
  import Table from '../Table.svelte'
  import type { Column } from '../table.ts'
  import Time from '../Time.svelte'
  import { baseName, type FileEntry, type FileSource, modifiedAt, isTooLarge } from './source.ts'

  interface Props {
    label: string
    entries: readonly FileEntry[]
    source: FileSource
    hrefOf: (path: string) => string
    /** False if the entries are one page of several, because sorting only that page would mislead. */
    sortable: boolean
    remove?: ((path: string) => void) | undefined
  }
  const { label, entries, source, hrefOf, sortable, remove }: Props = $props()
  const icons = { file: File, directory: Directory, symlink: Symlink }
  const group = ({ type }: FileEntry) => (type === 'directory' ? 0 : 1)
  const rows = $derived(
    sortable ? entries.toSorted((a, b) => group(a) - group(b) || inOrder(a.path, b.path)) : entries,
  )
  const sortBy = (by: (entry: FileEntry) => string | number) => (sortable ? { by } : {})
  const columns = $derived<Column<FileEntry>[]>([
    { key: 'name', title: words.name, cell: name, grow: true, ...sortBy((entry) => entry.path) },
    { key: 'size', title: words.size, cell: size, end: true, ...sortBy((entry) => entry.bytes) },
    ...(entries.some((entry) => 'mtime_us' in entry)
      ? [{ key: 'time', title: t.modified, cell: time, ...sortBy((entry) => entry.mtime_us ?? 0) }]
      : []),
    { key: 'get', title: t.download, cell: download, end: true, quiet: true },
    ...(remove ? [{ key: 'delete', title: words.delete, cell: deletion, end: true, quiet: true }] : []),
  ])
</script>

{#snippet name(entry: FileEntry)}
  {const Icon = $derived(icons[entry.type])}
  <span class="icon" role="img" aria-label={t[entry.type]}><Icon size={15} /></span>
  <a href={hrefOf(entry.path)}>{baseName(entry.path)}</a>
  {#if entry.target}<small title={entry.target}>→ {entry.target}</small>{/if}
{/snippet}
{#snippet size(entry: FileEntry)}
  {#if entry.type === 'file'}<span title={t.bytes(entry.bytes)}>{bytes(entry.bytes)}</span>{/if}
{/snippet}
{#snippet time(entry: FileEntry)}<Time at={modifiedAt(entry)} />{/snippet}
{#snippet download(entry: FileEntry)}
  {const href = $derived(entry.type === 'file' ? source.fileUrl(entry) : source.archiveUrl?.(entry.path))}
  {const request = $derived(
    inDesktop() && entry.type === 'directory' && source.directoryRequest?.(entry.path),
  )}
  {#if request}
    <Button
      small
      kind="quiet"
      icon={Download}
      label={t.downloadEntry(request.name)}
      onclick={() => downloads.start(request)}
    />
  {:else if href && entry.type !== 'symlink' && !isTooLarge(source, entry)}
    <Button
      small
      kind="quiet"
      icon={Download}
      {href}
      download
      label={t.downloadEntry(baseName(entry.path))}
    />
  {/if}
{/snippet}
{#snippet deletion({ path }: FileEntry)}
  <Button
    small
    kind="quiet"
    icon={Trash2}
    label={common.deleteOne(baseName(path))}
    onclick={() => remove?.(path)}
  />
{/snippet}

<Table {label} {rows} {columns} key={(entry) => entry.path} />

<style>
  a {
    font-weight: 530;
    color: var(--text);
  }
  .icon {
    display: inline-block;
    margin-inline-end: 0.3rem;
    vertical-align: -2px;
    color: var(--text-3);
  }
</style>
