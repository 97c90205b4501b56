<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/volumes.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { Reading } from '../../ui/read.svelte.ts'

  const { close }: { close: () => void } = $props()
  const { api, notices } = getConsole()
  const storage = new Reading(() => api.call('volumeStorage.get', {}))
  void storage.refresh()
  let path = $derived(storage.value?.shared_path ?? '')

  async function save(): Promise<undefined> {
    await api.call('volumeStorage.set', { body: { shared_path: path.trim() || null } })
    notices.good(t.storageSaved)
  }
</script>

<FormDialog title={t.storage} {close} {save} lacking={!storage.value}>
  <Field label={t.sharedPath} at="/shared_path" optional hint={t.sharedPathHint}>
    {#snippet children(control)}
      <input
        {...control}
        class="mono"
        bind:value={path}
        placeholder="/nfs/submarine/volumes"
        autocapitalize="none"
      />
    {/snippet}
  </Field>
</FormDialog>
