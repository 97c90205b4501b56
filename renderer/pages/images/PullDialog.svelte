<script lang="ts">
  import { parseImage } from '../../../contract/cluster/images.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/images.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'

  const { close }: { close: () => void } = $props()
  const { api, cluster, notices } = getConsole()
  const able = $derived(cluster.nodes.filter(({ inventory }) => inventory?.runtimes.includes('docker')))
  let image = $state('')
  let nodes = $state<string[]>([])
  const wrong = $derived(image.trim() === '' || parseImage(image.trim()) ? undefined : t.expectedName)

  async function pull(): Promise<undefined> {
    const body = { image: image.trim(), ...(nodes.length ? { nodes } : {}) }
    const asked = await api.call('images.pull', { body })
    notices.good(t.pulling(asked.nodes.join(', '), asked.image))
  }
</script>

<FormDialog
  title={t.pullTitle}
  {close}
  save={pull}
  verb={t.pull}
  lacking={!image.trim() || wrong !== undefined}
>
  <TextField
    label={t.image}
    at="/image"
    hint={t.pullHint}
    error={wrong}
    bind:value={image}
    example="python:3.12"
  />
  <Field label={t.nodes} at="/nodes" hint={t.nodesHint}>
    {#snippet children(control)}
      <select {...control} multiple bind:value={nodes} size={Math.min(6, Math.max(2, able.length))}>
        {#each able as node (node.id)}<option value={node.id}>{node.name}</option>{/each}
      </select>
    {/snippet}
  </Field>
</FormDialog>
