<script lang="ts">
  import { untrack } from 'svelte'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/experiments.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import { patchOf, tagLines, tagsFrom } from './notes.ts'

  const { experiment, close }: { experiment: Experiment; close: () => void } = $props()
  const { api, cluster } = getConsole()
  // Remember the initial values, because other users may edit them while the dialog is open.
  const before = untrack(() => experiment)
  let description = $state(before.description)
  let tags = $state(tagLines(before.tags))
  const read = $derived(tagsFrom(tags))
  // Concurrent tag edits are merged, but saving would overwrite another user's description.
  const replaced = $derived(
    experiment.description !== before.description && description !== before.description
      ? t.changedMeanwhile(experiment.description)
      : undefined,
  )
  const wrong = $derived('error' in read ? read.error : undefined)

  async function save(): Promise<undefined> {
    if ('error' in read) return
    const body = patchOf(before, { description, tags: read.tags })
    if (Object.keys(body).length)
      cluster.show(await api.call('experiments.edit', { params: { experiment: before.id }, body }))
  }
</script>

<FormDialog title={t.about(before.name)} {close} {save} lacking={wrong !== undefined}>
  <TextField
    label={t.description}
    optional
    hint={replaced}
    rows={4}
    maxlength={8000}
    bind:value={description}
  />
  <TextField
    label={t.tags}
    optional
    hint={t.tagsHint}
    error={wrong}
    class="mono"
    rows={4}
    bind:value={tags}
  />
</FormDialog>
