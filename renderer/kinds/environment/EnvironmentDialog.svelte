<script lang="ts">
  import { untrack } from 'svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import type { Environment } from '../../../contract/kinds/environment.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/environments.ts'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'

  /** `environment` is the one to edit, or undefined to create one. */
  const { environment, close }: { environment: Environment | undefined; close: () => void } = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => environment)
  let name = $state(before?.id ?? '')
  let image = $state(before?.['docker-image'] ?? '')
  let vmImage = $state(before?.['vm-image'] ?? '')
  let team = $state('')
  let description = $state(before?.description ?? '')

  async function save(): Promise<undefined> {
    const body = {
      'docker-image': image.trim(),
      'vm-image': vmImage.trim() || undefined,
      team: team.trim() || undefined,
      description,
    }
    const { id } = await api.call('environments.put', {
      params: { environment: name.trim() },
      body,
      headers: before ? {} : createOnly,
    })
    notices.good(common.saved(id))
  }
</script>

<FormDialog
  title={before ? common.editOne(before.id) : t.create}
  {close}
  {save}
  lacking={!name.trim() || !image.trim()}
>
  {#if !before}
    <Field label={words.name} at="/path/environment">
      {#snippet children(control)}<input {...control} bind:value={name} autocapitalize="none" />{/snippet}
    </Field>
  {/if}
  <Field label={t.image} at="/docker-image">
    {#snippet children(control)}
      <input {...control} class="mono" bind:value={image} placeholder="python:3.12" autocapitalize="none" />
    {/snippet}
  </Field>
  <Field label={t.vmImage} at="/vm-image" optional hint={t.vmImageHint}>
    {#snippet children(control)}<input {...control} bind:value={vmImage} autocapitalize="none" />{/snippet}
  </Field>
  {#if !before}
    <Field label={words.team} at="/team" optional hint={common.teamHint}>
      {#snippet children(control)}<input {...control} bind:value={team} autocapitalize="none" />{/snippet}
    </Field>
  {/if}
  <Field label={common.description} at="/description" optional>
    {#snippet children(control)}<input {...control} bind:value={description} />{/snippet}
  </Field>
</FormDialog>
