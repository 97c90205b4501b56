<script lang="ts">
  import { untrack } from 'svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import { defaultVolumeBytes, type Volume } from '../../../contract/kinds/volume.ts'
  import { bytesText } from '../../../contract/workload/spec-to-input.ts'
  import { getConsole } from '../../app/context.ts'
  import { t as common } from '../../messages/resources.ts'
  import { t } from '../../messages/volumes.ts'
  import { words } from '../../messages/words.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'

  /** `volume` is the one to edit, or undefined to create one. */
  const { volume, close }: { volume: Volume | undefined; close: () => void } = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => volume)
  let name = $state(before?.id ?? '')
  let size = $state(bytesText(before?.size ?? defaultVolumeBytes))
  let description = $state(before?.description ?? '')

  async function save(): Promise<undefined> {
    const { id } = await api.call('volumes.put', {
      params: { volume: name.trim() },
      body: { size: size.trim(), description },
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
    <Field label={words.name} at="/path/volume">
      {#snippet children(control)}<input {...control} bind:value={name} autocapitalize="none" />{/snippet}
    </Field>
  {/if}
  <Field label={t.size} at="/size" hint={t.sizeHint}>
    {#snippet children(control)}<input {...control} bind:value={size} autocapitalize="none" />{/snippet}
  </Field>
  <Field label={common.description} at="/description" optional>
    {#snippet children(control)}<input {...control} bind:value={description} />{/snippet}
  </Field>
</FormDialog>
