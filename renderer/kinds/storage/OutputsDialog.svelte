<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/storages.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import TextField from '../../ui/TextField.svelte'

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
  <TextField
    label={t.outputsUrl}
    at="/url"
    optional
    hint={t.outputsHint}
    class="mono"
    bind:value={url}
    example="s3://BUCKET/outputs"
  />
  {#if current.value?.url}<p>{t.outputsPending(current.value.pending)}</p>{/if}
</FormDialog>
