<script lang="ts">
  import { untrack } from 'svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import type { Project } from '../../../contract/kinds/project.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/projects.ts'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'

  /** `project` is the one to edit, or undefined to create one. */
  const { project, close }: { project: Project | undefined; close: () => void } = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => project)
  let form = $state({ name: before?.id ?? '', description: before?.description ?? '' })
  let archived = $state(before?.archived ?? false)

  async function save(): Promise<undefined> {
    const { id } = await api.call('projects.put', {
      params: { project: form.name.trim() },
      body: { description: form.description, archived },
      headers: before ? {} : createOnly,
    })
    notices.good(common.saved(id))
  }
</script>

<FormDialog title={before ? common.editOne(before.id) : t.create} {close} {save} lacking={!form.name.trim()}>
  {#if !before}<TextFields bind:form fields={{ name: { label: words.name, at: '/path/project' } }} />{/if}
  <TextFields bind:form fields={{ description: { label: common.description, optional: true } }} />
  {#if before}<label><input type="checkbox" bind:checked={archived} />{t.archive}</label>{/if}
</FormDialog>
