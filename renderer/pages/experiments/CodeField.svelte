<script lang="ts">
  import FolderUp from '@lucide/svelte/icons/folder-up'
  import X from '@lucide/svelte/icons/x'
  import type { Code } from '../../../contract/data/sources.ts'
  import { getConsole } from '../../app/context.ts'
  import CodeSource from '../../kinds/CodeSource.svelte'
  import { t } from '../../messages/new-experiment.ts'
  import Button from '../../ui/Button.svelte'
  import Field from '../../ui/Field.svelte'
  import { bytes, short } from '../../ui/format.ts'
  import { folderOf } from './folder.ts'
  import IgnoredData from './IgnoredData.svelte'
  import type { NewExperiment } from './new-experiment.svelte.ts'

  const { form, error }: { form: NewExperiment; error: string | undefined } = $props()
  const { notices } = getConsole()
  let input = $state<HTMLInputElement>()

  async function picked() {
    try {
      form.useFolder(await folderOf([...(input?.files ?? [])]))
    } catch (error) {
      setCode(null)
      notices.bad(t.notRead, error)
    }
  }

  function setCode(code: Code | null) {
    if (input) input.value = ''
    form.folder = undefined
    form.values.code = code
    form.touched()
  }
</script>

<CodeSource code={form.values.code} change={setCode} {error}>
  <Field label={t.code} {error} hint={form.folder ? undefined : t.codeHint}>
    {#snippet children(control)}
      <div class="row">
        <input
          {...control}
          class="visually-hidden"
          type="file"
          webkitdirectory
          multiple
          bind:this={input}
          onchange={() => void picked()}
        />
        <Button icon={FolderUp} onclick={() => input?.click()}>{t.choose}</Button>
        {#if form.found}<span>{t.reading(form.found)}</span>
        {:else if form.folder}
          <span>
            <b>{form.folder.name}</b>{t.folder(
              form.folder.entries.length,
              bytes(form.folder.bytes),
              form.folder.skipped,
            )}
          </span>
        {:else if form.lacksDirectory}<span>{t.notInDraft}</span>
        {:else if form.values.code}
          <span>
            {t.uploadedBefore}
            <code title={form.values.code.upload}>{short(form.values.code.upload ?? '')}</code>
          </span>
        {:else}<span class="muted">{t.none}</span>{/if}
        {#if form.folder || form.values.code}
          <Button small kind="quiet" icon={X} label={t.noCode} onclick={() => setCode(null)} />
        {/if}
      </div>
      <IgnoredData folder={form.folder} />
      {#if form.folder?.skipped}<p class="muted">
          {t.notUploaded(form.folder.skippedNames.slice(0, 12).join(', '))}
        </p>{/if}
      {#if form.folder && !form.folder.hasAllRules}<p class="muted">{t.outerRules}</p>{/if}
    {/snippet}
  </Field>
</CodeSource>

<style>
  .row {
    display: flex;
    align-items: center;
    gap: 0.75rem;
    position: relative;
  }
  .row:has(input:focus-visible) {
    outline: 2px solid var(--accent);
    outline-offset: 3px;
    border-radius: var(--radius-s);
  }
  /* Override Field's full width, because this input is operated through its button. */
  .row > input {
    width: 1px;
  }
</style>
