<script lang="ts">
  import { type Snippet, untrack } from 'svelte'
  import Download from '@lucide/svelte/icons/download'
  import { getConsole } from '../../app/context.ts'
  import { searchOf } from '../../app/routes.ts'
  import { t } from '../../messages/files.ts'
  import { words } from '../../messages/words.ts'
  import { inDesktop } from '../../api/desktop.ts'
  import { downloads } from '../../state/downloads.svelte.ts'
  import Button from '../Button.svelte'
  import Card from '../Card.svelte'
  import EmptyState from '../EmptyState.svelte'
  import Loading from '../Loading.svelte'
  import ProblemView from '../ProblemView.svelte'
  import { Reading } from '../read.svelte.ts'
  import FilePath from './FilePath.svelte'
  import FilePreview from './FilePreview.svelte'
  import FileTable from './FileTable.svelte'
  import { type FileSource, viewOf, isTooLarge } from './source.ts'

  /** Browses a directory tree. The current path is the `path` parameter of the page's URL. */
  interface Props {
    /** It is read once. To show another source, create the component again with `{#key}`. */
    source: FileSource
    /** The name of the root directory. */
    label: string
    /** The URL parameter with the open path. Two browsers of one page need different ones. */
    parameter?: string
    /** The files are read again when this value changes. */
    version?: unknown
    /** Whether to read the files again every ten seconds while the page is visible. */
    live?: boolean
    /** Shown when there are no files at all. */
    empty: Snippet
    /** Shown below the content of a path. */
    footer?: Snippet<[path: string]>
    /** Adds a delete button to each entry. */
    remove?: ((path: string) => void) | undefined
  }
  const { source, label, parameter = 'path', version, live = false, empty, footer, remove }: Props = $props()
  const { router } = getConsole()
  const path = $derived(router.query(parameter))
  /** The tokens of the pages that led to the current one. */
  let pages = $state.raw<{ path: string; tokens: readonly string[] }>()
  const tokens = $derived(pages?.path === path ? pages.tokens : [])
  const token = $derived(tokens.at(-1))
  const reading = new Reading(() => viewOf(source, path, token))
  const view = $derived(reading.value?.path === path ? reading.value : undefined)
  const next = $derived(view?.next_page_token)
  const hasFiles = $derived(Boolean(view?.items.length))
  let loading = $state(0)

  async function refresh() {
    loading++
    await reading.refresh()
    loading--
  }
  $effect(() => {
    void [path, token, version]
    untrack(() => void refresh())
  })
  $effect(() => {
    if (!live) return
    const timer = setInterval(() => document.hidden || loading || void refresh(), 10_000)
    return () => clearInterval(timer)
  })

  const turnTo = (to: readonly string[]) => (pages = { path, tokens: to })
  /** A page token may have expired, so this returns to the first page. */
  const retry = () => (token ? turnTo([]) : void refresh())
  const hrefOf = (to: string) =>
    location.pathname +
    searchOf({ ...Object.fromEntries(new URLSearchParams(router.search)), [parameter]: to })
</script>

<Card flush>
  {#if path || hasFiles}
    <div class="sheet-top">
      <FilePath {label} {path} {hrefOf} searchable={Boolean(token ?? next)} />
      {#if view?.file}
        {#if !isTooLarge(source, view.file)}
          <Button small icon={Download} href={source.fileUrl(view.file)} download>{t.download}</Button>
        {/if}
      {:else if hasFiles && source.archiveUrl}
        {const request = $derived(inDesktop() && source.directoryRequest?.(path))}
        {#if request}<Button small icon={Download} onclick={() => downloads.start(request)}>
            {t.downloadDirectory}
          </Button>{/if}
        <Button small icon={Download} href={source.archiveUrl(path)} download>{t.downloadArchive}</Button>
      {/if}
    </div>
  {/if}
  {#if reading.problem}
    <ProblemView problem={reading.problem}>
      {#snippet actions()}<Button small onclick={retry}>{words.retry}</Button>{/snippet}
    </ProblemView>
  {/if}
  {#if !view}
    {#if !reading.problem}<Loading />{/if}
  {:else if view.file}
    <FilePreview file={view.file} {source} />
  {:else if hasFiles}
    <FileTable {label} entries={view.items} {source} {hrefOf} {remove} sortable={!token && !next} />
  {:else if path || token}<EmptyState title={t.noFiles}>{t.noFilesHint}</EmptyState>
  {:else}{@render empty()}{/if}
  {#if token || next}
    <div class="sheet-more">
      <Button small disabled={!token} onclick={() => turnTo(tokens.slice(0, -1))}>{t.previous}</Button>
      <span>{t.page(tokens.length + 1)}</span>
      <Button small disabled={!next} onclick={() => next && next !== token && turnTo([...tokens, next])}>
        {t.next}
      </Button>
    </div>
  {/if}
  {#if hasFiles}{@render footer?.(path)}{/if}
</Card>

<style>
  .sheet-top {
    flex-wrap: wrap;
  }
</style>
