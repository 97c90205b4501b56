<script lang="ts">
  import { untrack } from 'svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import { getConsole } from '../../app/context.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import { overlapNames, t } from '../../messages/schedules.ts'
  import { isDocument } from '../../../contract/flows/document.ts'
  import type { Schedule } from '../../../contract/kinds/schedule.ts'
  import { formatYaml } from '../../../contract/grammar/yaml-spelling.ts'
  import { readSpec } from '../../pages/experiments/spec-text.ts'
  import { allItems } from '../../../contract/api/all-pages.ts'
  import { Reading } from '../../ui/read.svelte.ts'
  import TextField from '../../ui/TextField.svelte'

  /** `schedule` is the one to update, or undefined to create one. */
  const { schedule, close }: { schedule: Schedule | undefined; close: () => void } = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => schedule)
  let form = $state({
    name: before?.id ?? '',
    cron: before?.cron ?? '0 2 * * *',
    time_zone: before?.time_zone ?? Intl.DateTimeFormat().resolvedOptions().timeZone,
    overlap: before?.overlap ?? 'skip',
    experiment: before ? formatYaml(before.experiment) : '',
    description: before?.description ?? '',
  })
  const fields = $derived({
    name: !before && { label: words.name, at: '/path/schedule' },
    cron: { label: t.cron, hint: t.cronHint },
    time_zone: { label: t.timeZone },
    overlap: { label: t.overlap, options: Object.entries(overlapNames) },
    // Without `at`, errors are listed with their places in the document.
    experiment: { label: t.experiment, hint: t.experimentHint, rows: 8, at: undefined },
    description: { label: common.description, optional: true },
  })

  const templates = new Reading(() => allItems((query) => api.call('templates.list', { query })))
  void templates.refresh()
  function useTemplate(id: string) {
    const { parameters } = templates.value?.find((one) => one.id === id) ?? {}
    const values = parameters?.filter((one) => one.required).map((one) => [one.name, ''] as const)
    if (values) form.experiment = formatYaml({ template: id, parameters: Object.fromEntries(values) })
  }

  async function save(): Promise<string | undefined> {
    const { name, ...values } = form
    const { input: experiment, faults } = readSpec(values.experiment, () => [])
    if (!isDocument(experiment)) return `${t.invalidYaml} ${faults[0]?.message ?? ''}`
    const { id } = await api.call('schedules.put', {
      params: { schedule: name.trim() },
      body: { ...values, cron: values.cron.trim(), experiment, paused: before?.paused },
      headers: before ? {} : createOnly,
    })
    notices.good(common.saved(id))
    return undefined
  }
</script>

<FormDialog
  title={before ? common.editOne(before.id) : t.create}
  {close}
  {save}
  isEditor
  lacking={!form.name.trim()}
>
  <TextFields bind:form {fields} />
  {#if templates.value?.length && !form.experiment.trim()}
    <TextField
      label={t.fromTemplate}
      optional
      options={[['', ''], ...templates.value.map(({ id }) => [id, id] as const)]}
      bind:value={() => '', useTemplate}
    />
  {/if}
</FormDialog>
