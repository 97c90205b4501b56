<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/volumes.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import TextField from '../../ui/TextField.svelte'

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
  <TextField
    label={t.sharedPath}
    at="/shared_path"
    optional
    hint={t.sharedPathHint}
    class="mono"
    bind:value={path}
    example="/nfs/submarine/volumes"
  />
</FormDialog>
