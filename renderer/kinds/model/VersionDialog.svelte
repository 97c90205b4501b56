<script lang="ts">
  import { untrack } from 'svelte'
  import { type ModelVersion, ModelVersionFields } from '../../../contract/kinds/model.ts'
  import { getConsole } from '../../app/context.ts'
  import { stages, t } from '../../messages/models.ts'
  import { t as common } from '../../messages/resources.ts'
  import { patchOf, tagLines, tagsFrom } from '../../pages/experiments/notes.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { checkFields } from '../../ui/check-fields.ts'
  import { Reading } from '../../ui/read.svelte.ts'
  import { kindLabels, t as deletion } from '../../messages/deletion.ts'

  const { edited, close }: { edited: ModelVersion; close: () => void } = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => edited)
  const { model, version } = before
  let form = $state({ ...before, tags: tagLines(before.tags), aliases: before.aliases.join(', ') })
  const fields = {
    aliases: { label: t.aliases, hint: t.aliasesHint, example: 'champion' },
    stage: { label: t.stage, options: Object.entries(stages) },
    tags: { label: t.tags, hint: t.tagsHint, rows: 2 },
    description: { label: common.description },
  }

  const aliases = $derived(form.aliases.split(/[\s,，]+/).filter(Boolean))
  const added = $derived(aliases.filter((one) => !before.aliases.includes(one)))
  const removed = $derived(before.aliases.filter((one) => !aliases.includes(one)))
  const users = new Reading(async () => {
    const known = Object.keys((await api.call('models.get', { params: { model } })).aliases)
    const usersOf = async (alias: string) =>
      (await api.call('models.dependants', { params: { model }, query: { alias } })).items.map((one) => ({
        ...one,
        alias,
      }))
    return (await Promise.all(known.map(usersOf))).flat()
  })
  void users.refresh()

  async function save(): Promise<string | undefined> {
    const parsed = tagsFrom(form.tags)
    if ('error' in parsed) return parsed.error
    const { tags } = patchOf(before, { ...form, ...parsed })
    const body = { description: form.description, stage: form.stage, tags: tags ?? {} }
    checkFields(ModelVersionFields, { aliases })
    await api.call('models.edit_version', { params: { model, version: String(version) }, body })
    for (const alias of removed) await api.call('models.delete_alias', { params: { model, alias } })
    for (const alias of added)
      await api.call('models.set_alias', { params: { model, alias }, body: { version } })
    return void notices.good(common.saved(`${model}@${version}`))
  }
</script>

<FormDialog title={common.editOne(`${model}@${version}`)} {close} {save}>
  <TextFields bind:form {fields} />
  {#each users.value?.filter(({ alias }) => added.includes(alias) || removed.includes(alias)) ?? [] as one (one)}
    {const what = $derived(`${kindLabels[one.kind] ?? one.kind} ${one.name ?? deletion.private}`)}
    <p role="status">
      {added.includes(one.alias) ? t.aliasMoves(what, one.alias, version) : t.aliasEnds(what, one.alias)}
    </p>
  {/each}
</FormDialog>
