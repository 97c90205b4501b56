<script lang="ts">
  import { untrack } from 'svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import { defaultVolumeBytes, type Volume } from '../../../contract/kinds/volume.ts'
  import { bytesText } from '../../../contract/workload/spec-to-input.ts'
  import { getConsole } from '../../app/context.ts'
  import { t as common } from '../../messages/resources.ts'
  import { t } from '../../messages/volumes.ts'
  import { words } from '../../messages/words.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'

  /** `volume` is the one to edit, or undefined to create one. */
  const { volume, close }: { volume: Volume | undefined; close: () => void } = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => volume)
  let name = $state(before?.id ?? '')
  let size = $state(bytesText(before?.size ?? defaultVolumeBytes))
  let team = $state('')
  let description = $state(before?.description ?? '')

  async function save(): Promise<undefined> {
    const { id } = await api.call('volumes.put', {
      params: { volume: name.trim() },
      body: {
        size: size.trim(),
        description,
        ...(team.trim() && { team: team.trim(), team_writable: true }),
      },
      headers: before ? {} : createOnly,
    })
    notices.good(common.saved(id))
  }
</script>

<FormDialog
  title={before ? common.editOne(before.id) : t.create}
  {close}
  {save}
  lacking={!name.trim() || !size.trim()}
>
  {#if !before}
    <TextField label={words.name} at="/path/volume" bind:value={name} />
    <TextField label={words.team} at="/team" optional hint={t.teamHint} bind:value={team} />
  {/if}
  <TextField
    label={t.size}
    at="/size"
    hint={team.trim() || before?.team_writable ? t.teamSizeHint : t.sizeHint}
    bind:value={size}
  />
  <TextField label={common.description} at="/description" optional bind:value={description} />
</FormDialog>
