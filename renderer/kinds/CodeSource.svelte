<script lang="ts">
  import type { Snippet } from 'svelte'
  import type { Code } from '../../contract/data/sources.ts'
  import { unpinned } from '../api/downloads.ts'
  import { t } from '../messages/code-source.ts'
  import Button from '../ui/Button.svelte'
  import Choice from '../ui/Choice.svelte'
  import Field from '../ui/Field.svelte'
  import { short } from '../ui/format.ts'
  import RichText from '../ui/RichText.svelte'

  /** Chooses between an upload, a git repository and an archive, and edits the URL. */
  interface Props {
    code: Code | null | undefined
    change: (code: Code | null) => void
    error?: string | undefined
    /** The field for an upload. */
    children: Snippet
  }
  const { code, change, error, children }: Props = $props()
  const blank = { upload: null, git: { sync_mode: 'git', url: '' }, archive: { url: '' } } as const
  const options = (['upload', 'git', 'archive'] as const).map((key) => ({ key, title: t[key] }))
  const mode = $derived(code?.url === undefined ? 'upload' : code.sync_mode === 'git' ? 'git' : 'archive')
  const isGit = $derived(mode === 'git')

  /** The digest and the sync mode of an archive belong to its previous URL. */
  const setUrl = (url: string) =>
    change({ ...(isGit ? unpinned(code ?? {}) : code?.secret && { secret: code.secret }), url: url.trim() })
  function setRef(text: string) {
    const { ref: _, ...rest } = unpinned(code ?? {})
    change(text.trim() ? { ...rest, ref: text.trim() } : rest)
  }
</script>

<div class="toolbar">
  <b aria-hidden="true">{t.source}</b>
  <Choice label={t.source} {options} current={mode} select={(key) => change(blank[key])} />
</div>
{#if code?.url === undefined}{@render children()}
{:else}
  <Field
    label={isGit ? t.repository : t.archiveUrl}
    at="/code"
    isSet
    {error}
    hint={isGit ? t.repositoryHint : t.archiveHint}
  >
    {#snippet children(control)}
      {const example = $derived(isGit ? 'https://git.lab.example/vision.git' : 's3://code/vision.tar.gz')}
      <input
        {...control}
        class="mono"
        bind:value={() => code.url ?? '', setUrl}
        placeholder={example}
        spellcheck="false"
      />
    {/snippet}
  </Field>
  {#if isGit}
    <Field label={t.ref} isSet optional hint={t.refHint}>
      {#snippet children(control)}
        <input {...control} class="mono" bind:value={() => code.ref ?? '', setRef} spellcheck="false" />
      {/snippet}
    </Field>
  {/if}
  {#if code.upload}
    <p class="toolbar">
      <span><RichText text={t.pinned(short(code.git?.commit ?? code.sha256 ?? code.upload))} /></span>
      <Button small onclick={() => change(unpinned(code))}>{t.unpin}</Button>
    </p>
  {/if}
{/if}

<style>
  b {
    font-weight: 550;
  }
</style>
