<script lang="ts">
  import { untrack } from 'svelte'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/experiments.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Dialog from '../../ui/Dialog.svelte'
  import Field from '../../ui/Field.svelte'
  import { patchOf, tagLines, tagsFrom } from './notes.ts'

  const { experiment, close }: { experiment: Experiment; close: () => void } = $props()
  const { api, cluster, notices } = getConsole()
  // What this person saw: others may change it while the dialog is open.
  const before = untrack(() => experiment)
  let description = $state(before.description)
  let tags = $state(tagLines(before.tags))
  let busy = $state(false)
  const read = $derived(tagsFrom(tags))
  // Tags are merged; of two descriptions only one can stay.
  const replaced = $derived(
    experiment.description !== before.description && description !== before.description
      ? t.changedMeanwhile(experiment.description)
      : undefined,
  )
  const wrong = $derived('error' in read ? read.error : undefined)

  async function save() {
    if ('error' in read) return
    const body = patchOf(before, { description, tags: read.tags })
    busy = true
    try {
      if (Object.keys(body).length)
        cluster.show(await api.call('experiments.edit', { params: { experiment: before.id }, body }))
      close()
    } catch (error) {
      notices.bad(t.notSaved, error)
    }
    busy = false
  }
</script>

<Dialog open title={t.about(before.name)} {close}>
  <div class="fields">
    <Field label={t.description} optional hint={replaced}>
      {#snippet children(control)}
        <textarea {...control} rows="4" maxlength="8000" bind:value={description}></textarea>
      {/snippet}
    </Field>
    <Field label={t.tags} optional hint={t.tagsHint} error={wrong}>
      {#snippet children(control)}
        <textarea {...control} class="mono" rows="4" bind:value={tags}></textarea>
      {/snippet}
    </Field>
  </div>
  {#snippet actions()}
    <Button onclick={close}>{words.cancel}</Button>
    <Button kind="primary" {busy} disabled={wrong !== undefined} onclick={() => void save()}
      >{words.save}</Button
    >
  {/snippet}
</Dialog>

<style>
  .fields {
    display: grid;
    gap: 0.8rem;
  }
</style>
