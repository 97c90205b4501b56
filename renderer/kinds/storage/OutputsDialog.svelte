<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/storages.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { Reading } from '../../ui/read.svelte.ts'

  const { close }: { close: () => void } = $props()
  const { api, notices } = getConsole()
  const current = new Reading(() => api.call('outputStorage.get', {}))
  void current.refresh()
  let url = $derived(current.value?.url ?? '')

  async function save(): Promise<undefined> {
    await api.call('outputStorage.set', { body: { url: url.trim() || null } })
    notices.good(t.outputsSaved)
  }
</script>

<FormDialog title={t.outputs} {close} {save} lacking={!current.value}>
  <Field label={t.outputsUrl} at="/url" optional hint={t.outputsHint}>
    {#snippet children(control)}
      <input
        {...control}
        class="mono"
        bind:value={url}
        placeholder="s3://BUCKET/outputs"
        autocapitalize="none"
      />
    {/snippet}
  </Field>
  {#if current.value?.url}<p>{t.outputsPending(current.value.pending)}</p>{/if}
</FormDialog>
