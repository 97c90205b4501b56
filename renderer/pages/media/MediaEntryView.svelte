<script lang="ts">
  import type { MediaEntry } from '../../../contract/tracking/media.ts'
  import { t } from '../../messages/media.ts'
  import Button from '../../ui/Button.svelte'
  import HeatMap from './HeatMap.svelte'
  import { extentOf, histogramsOf } from './heat-map.ts'
  import LoggedTable from './LoggedTable.svelte'
  import MediaFileView from './MediaFileView.svelte'

  /** Shows what one run has logged at one step. */
  interface Props {
    run: string
    entry: MediaEntry | undefined
    label: string
    /** The number of files to show at first. */
    most: number
    enlarge: (file: number) => void
  }
  const { run, entry, label, most, enlarge }: Props = $props()
  let all = $state(false)
</script>

{#if !entry}<p class="muted">{t.notYet}</p>
{:else if entry.media.type === 'text'}
  <!-- A scrolling region must be reachable with the keyboard. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <pre class="plain-text" role="group" aria-label={label} tabindex="0">{entry.media.text}</pre>
{:else if entry.media.type === 'histogram'}
  {const histograms = $derived(histogramsOf([entry]))}
  <HeatMap {label} {histograms} extent={extentOf(histograms)} color={0} />
{:else}
  {const { type, files } = $derived(entry.media)}
  <div class={[type, { several: files.length > 1 }]}>
    {#each all ? files : files.slice(0, most) as file, at (at)}
      <MediaFileView {run} {type} {file} {label} enlarge={() => enlarge(at)}>
        {#snippet table(url, onerror)}<LoggedTable
            {run}
            {url}
            richPath={file.rich_path}
            {label}
            {onerror}
          />{/snippet}
      </MediaFileView>
    {/each}
  </div>
  {#if !all && files.length > most}
    <Button small kind="quiet" onclick={() => (all = true)}>{t.moreFiles(files.length - most)}</Button>
  {/if}
{/if}

<style>
  pre {
    max-height: 14rem;
    padding: 0.5rem 0.625rem;
    overflow-y: auto;
    border-radius: var(--radius-s);
    background: var(--sunken);
  }
  .several {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(17rem, 100%), 1fr));
    gap: 0.5rem;
  }
  .several.image {
    grid-template-columns: repeat(auto-fit, minmax(6.25rem, 1fr));
    --media-height: 11rem;
  }
</style>
