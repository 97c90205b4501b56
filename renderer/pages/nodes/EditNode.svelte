<script lang="ts">
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/nodes.ts'
  import { words } from '../../messages/words.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import { labelChanges, labelLines } from './labels.ts'

  const { node, close }: { node: Node; close: () => void } = $props()
  const { api, notices } = getConsole()
  // Use the initial values, so that live updates do not overwrite the user's edits.
  // svelte-ignore state_referenced_locally
  const before = node
  let name = $state(before.name)
  let lines = $state(labelLines(before.labels ?? {}))
  const labels = $derived(labelChanges(before.labels ?? {}, lines))
  const wrong = $derived('wrong' in labels ? t.invalidLabel(labels.wrong) : undefined)

  async function save(): Promise<string | undefined> {
    if ('wrong' in labels) return wrong
    const renamed = name.trim() === before.name ? {} : { name: name.trim() }
    await api.call('nodes.edit', {
      params: { node: node.name },
      body: { ...renamed, labels: labels.changes },
    })
    notices.good(t.nodeChanged(name.trim()))
    return undefined
  }
</script>

<FormDialog title={t.editNode(before.name)} {save} {close} lacking={!name.trim() || wrong !== undefined}>
  <TextField label={words.name} at="/name" hint={t.nodeNameHint} bind:value={name} />
  <TextField
    label={t.labels}
    at="/labels"
    optional
    hint={t.labelsHint}
    error={wrong}
    class="mono"
    rows={5}
    bind:value={lines}
    example="zone=a"
  />
</FormDialog>
