<script lang="ts">
  import type { Snippet } from 'svelte'
  import type { MediaFile, MediaKey } from '../../../contract/tracking/media.ts'
  import { t as files } from '../../messages/files.ts'
  import { t } from '../../messages/media.ts'
  import { baseName } from '../../ui/files/source.ts'
  import { fileUrl } from '../runs/files.ts'
  import { htmlSource, isAvailable } from './media-files.ts'

  /** Shows one file of a run. A file that is missing appears when it arrives. */
  interface Props {
    run: string
    type: MediaKey['type']
    file: MediaFile
    label: string
    enlarge?: () => void
    /** Renders a table, whose cells can be files again. */
    table?: Snippet<[url: string, onerror: () => void]>
  }
  const { run, type, file, label, enlarge, table }: Props = $props()
  const url = $derived(fileUrl(run, file.path))
  const name = $derived(file.caption ? `${label}, ${file.caption}` : label)
  // A video can be an animated GIF.
  const kind = $derived(type === 'video' && /\.gif$/i.test(url) ? 'image' : type)
  /** A file that exists gets a second attempt, because it can arrive right after the first. */
  let status = $derived<'first' | 'failed' | 'missing' | 'second' | 'unreadable'>((void url, 'first'))
  const onerror = () => (status = status === 'first' ? 'failed' : status === 'second' ? 'unreadable' : status)
  const isWaiting = $derived(status === 'failed' || status === 'missing')
  $effect(() => {
    if (!isWaiting) return
    let timer = 0
    let isCurrent = true
    async function check(pauseMs: number) {
      const exists = await isAvailable(url)
      if (!isCurrent) return
      status = exists ? 'second' : 'missing'
      if (!exists) timer = window.setTimeout(() => void check(Math.min(1.5 * pauseMs, 60_000)), pauseMs)
    }
    void check(1000)
    return () => ((isCurrent = false), clearTimeout(timer))
  })
  const loadHtml = (from: string) => htmlSource(from).catch(() => void (from === url && onerror()))

  /** Fits the frame to the image. Small images, such as digits and filters, keep their pixels when they are scaled up. */
  function fit({ currentTarget }: Event) {
    const image = currentTarget as HTMLImageElement
    image.style.setProperty('--ratio', String(image.naturalWidth / image.naturalHeight || 2))
    image.style.imageRendering = image.width > 2 * image.naturalWidth ? 'pixelated' : ''
  }
</script>

{#snippet download()}<a href={url} download>{files.downloadEntry(baseName(file.path))}</a>{/snippet}
{#snippet image()}<img src={url} alt={name} {onerror} onload={fit} />{/snippet}

<figure>
  {#if isWaiting}<p class="absent">
      {#if status === 'missing'}{t.missing}{/if}
    </p>
  {:else if status === 'unreadable'}<p class="absent">{t.unreadable} {@render download()}</p>
  {:else if kind === 'image' && enlarge}<button type="button" aria-label={t.enlarge(name)} onclick={enlarge}>
      {@render image()}
    </button>
  {:else if kind === 'image'}{@render image()}
  {:else if kind === 'audio'}<audio src={url} controls preload="metadata" aria-label={name} {onerror}></audio>
  {:else if kind === 'video'}
    <!-- svelte-ignore a11y_media_has_caption -->
    <video src={url} controls loop preload="metadata" aria-label={name} {onerror}></video>
  {:else if kind === 'html'}
    {#await loadHtml(url) then srcdoc}
      {#if srcdoc}<iframe sandbox="" title={name} {srcdoc}></iframe>{/if}
      {#if srcdoc && /<script/i.test(srcdoc)}<p class="muted">{t.noScripts} {@render download()}</p>{/if}
    {/await}
  {:else if kind === 'table' && table}{#key url}{@render table(url, onerror)}{/key}
  {:else}{@render download()}{/if}
  {#if file.caption}<figcaption class="plain-text" title={file.caption}>{file.caption}</figcaption>{/if}
</figure>

<style>
  button,
  img,
  video,
  audio,
  iframe {
    display: block;
    width: 100%;
    border-radius: var(--radius-s);
  }
  button {
    cursor: zoom-in;
  }
  img,
  video {
    max-height: var(--media-height, 17rem);
    object-fit: contain;
  }
  video {
    background: black;
  }
  img {
    max-width: calc(var(--media-height, 17rem) * var(--ratio, 9));
  }
  :global(dialog) img {
    margin-inline: auto;
  }
  /* Plots and pages often have black text on a transparent background. */
  img,
  iframe {
    background: white;
    border: 1px solid var(--line);
  }
  iframe {
    height: 20rem;
    resize: vertical;
    color-scheme: light;
  }
  .absent {
    min-height: 4rem;
    padding: 0.5rem;
    border: 1px dashed var(--line-strong);
    border-radius: var(--radius-s);
    overflow-wrap: anywhere;
  }
  p a {
    text-decoration: underline;
  }
  p,
  figcaption {
    font-size: var(--size-s);
    color: var(--text-2);
  }
</style>
