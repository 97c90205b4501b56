<script lang="ts">
  import { homeVolume } from '../../../contract/kinds/volume.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/volumes.ts'
  import { Reading } from '../../ui/read.svelte.ts'
  import TextField from '../../ui/TextField.svelte'

  /** `value` has one `NAME:TARGET[:ro]` per line. */
  let { value = $bindable(), error }: { value: string; error: string | undefined } = $props()
  const { api, login } = getConsole()
  const list = new Reading(() => api.call('volumes.list', { query: { page_size: 1000 } }))
  void list.refresh()
  const user = $derived(login.actor?.kind === 'user' ? login.actor.name : undefined)
  const names = $derived(
    (list.value?.items ?? [])
      .filter(({ owner, team_writable }) => team_writable || owner === user)
      .map(({ id, name, team_writable }) => (team_writable ? id : name)),
  )
</script>

{#if names.length || value || error}
  <TextField
    label={t.mounts}
    optional
    {error}
    hint={t.mountsHint([...new Set([homeVolume, ...names])].slice(0, 20).join(', '))}
    class="mono"
    rows={Math.max(2, value.split('\n').length)}
    bind:value
    example={`${names[0] ?? homeVolume}:/data`}
  />
{/if}
