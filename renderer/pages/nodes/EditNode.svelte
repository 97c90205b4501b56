<script lang="ts">
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/nodes.ts'
  import { words } from '../../messages/words.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { labelChanges, labelLines } from './labels.ts'

  const { node, close }: { node: Node; close: () => void } = $props()
  const { api, notices } = getConsole()
  // What somebody writes is not changed by what the cluster tells meanwhile.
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
  <Field label={words.name} at="/name" hint={t.nodeNameHint}>
    {#snippet children(control)}<input {...control} bind:value={name} autocomplete="off" />{/snippet}
  </Field>
  <Field label={t.labels} at="/labels" optional hint={t.labelsHint} error={wrong}>
    {#snippet children(control)}
      <textarea {...control} class="mono" rows="5" bind:value={lines} spellcheck="false" placeholder="zone=a"
      ></textarea>
    {/snippet}
  </Field>
</FormDialog>
