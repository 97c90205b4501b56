<script lang="ts">
  import { t as files } from '../../messages/files.ts'
  import { t } from '../../messages/media.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Dialog from '../../ui/Dialog.svelte'
  import { figure } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Sort } from '../../ui/table.ts'
  import { fileUrl } from '../runs/files.ts'
  import { isAvailable, loadFile, mediaLimits, typeOfFile } from './media-files.ts'
  import MediaFileView from './MediaFileView.svelte'
  import type { Cell, PageRequest, TablePage } from './table-data.ts'

  /** `richPath` is the path of a copy whose cells can be files. It is shown instead of `url` once it exists. */
  interface Props {
    run: string
    url: string
    richPath: string | undefined
    label: string
    onerror: () => void
  }
  const { run, url, richPath, label, onerror }: Props = $props()
  // Polling replaces the entry every time, but does not change this value.
  const rich = $derived(richPath)
  type Row = { at: number; cells: readonly Cell[] }
  const size = 20
  let request = $state.raw<PageRequest>({ sort: undefined, offset: 0, size })
  let page = $state.raw<TablePage>()
  let worker = $state.raw<Worker>()
  let enlarged = $state<string>()
  let hasRich = $state<boolean>()
  $effect(() => {
    let timer = 0
    let isOpen = true
    async function check(pauseMs: number) {
      hasRich = !!rich && (await isAvailable(fileUrl(run, rich)))
      if (rich && !hasRich && isOpen && pauseMs < 60_000)
        timer = window.setTimeout(() => void check(2 * pauseMs), pauseMs)
    }
    void check(2000)
    return () => ((isOpen = false), clearTimeout(timer))
  })
  const source = $derived(hasRich && rich ? fileUrl(run, rich) : hasRich === false && url)
  $effect(() => {
    if (!source) return
    let started: Worker | undefined = new Worker(new URL('./table-worker.ts', import.meta.url), {
      type: 'module',
    })
    started.onmessage = ({ data }: MessageEvent<TablePage | null>) => (data ? (page = data) : onerror())
    void loadFile(source, mediaLimits.table).then(
      (blob) => started && (worker = started).postMessage(blob),
      () => started && onerror(),
    )
    return () => (started = void started?.terminate())
  })
  $effect(() => worker?.postMessage(request))

  const directory = $derived(hasRich ? (rich?.replace(/[^/]*$/, '') ?? '') : '')
  const columns = $derived(
    page?.columns.map((title, at) => ({ key: String(at), title, cell, sortable: true })) ?? [],
  )
  const change = (sort: Sort | undefined) => (request = { sort, offset: 0, size })
  const turn = (by: number) => () => (request = { ...request, offset: request.offset + by })
</script>

{#snippet cell({ cells }: Row, column: string)}
  {const value = $derived(cells[Number(column)])}
  {#if typeof value === 'number'}
    <span class="number" title={String(value)}>{Number.isInteger(value) ? value : figure(value)}</span>
  {:else if value && typeof value === 'object' && (hasRich || value.isOfRun)}
    {const path = $derived(directory + value.path)}
    <div class={typeOfFile(path)}>
      <MediaFileView
        {run}
        type={typeOfFile(path)}
        file={{ path }}
        label={page?.columns[Number(column)] ?? ''}
        enlarge={() => (enlarged = path)}
      />
    </div>
  {:else}<div class="plain-text">{typeof value === 'string' ? value : value?.path}</div>{/if}
{/snippet}

{#if page}
  {const { offset, total, rows, partial } = $derived(page)}
  <div class="frame" aria-busy={JSON.stringify(page.sort) !== JSON.stringify(request.sort)}>
    <Table
      {label}
      {columns}
      rows={rows.map((cells, at) => ({ at, cells }))}
      key={({ at }) => String(offset + at)}
      order={{ sort: request.sort, change }}
    />
  </div>
  <p class="toolbar muted number">
    {t.rows(Math.min(offset + 1, total), offset + rows.length, total)}
    {#if total > size}
      <Button small disabled={!request.offset} onclick={turn(-size)}>{files.previous}</Button>
      <Button small disabled={request.offset + size >= total} onclick={turn(size)}>{files.next}</Button>
    {/if}
    <Button small kind="quiet" download href={url}>{files.download}</Button>
    {#if partial}{t.someColumns(columns.length)}{/if}
  </p>
{:else}<Loading />{/if}
{#if enlarged}
  <Dialog open wide title={label} close={() => (enlarged = undefined)}>
    <div style:--media-height="calc(100dvh - 13rem)">
      <MediaFileView {run} type="image" file={{ path: enlarged }} {label} />
    </div>
    {#snippet actions()}<Button onclick={() => (enlarged = undefined)}>{words.close}</Button>{/snippet}
  </Dialog>
{/if}

<style>
  .frame {
    margin-bottom: 0.4rem;
    overflow: hidden;
    border: 1px solid var(--line);
    border-radius: var(--radius-s);
    --row: 1.875rem;
  }
  .frame :global(.sheet-scroll) {
    max-height: 30rem;
  }
  [aria-busy='true'] :global(tbody) {
    opacity: 0.4;
  }
  .frame :global(thead) {
    position: sticky;
    top: 0;
    background: var(--surface);
  }
  .plain-text {
    width: max-content;
    max-width: 24rem;
  }
  .image {
    width: 4rem;
  }
  .audio,
  .video {
    width: 15rem;
  }
</style>
