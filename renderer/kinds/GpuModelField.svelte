<script lang="ts">
  import { getConsole } from '../app/context.ts'
  import { t } from '../messages/new-experiment.ts'
  import TextField from '../ui/TextField.svelte'

  /** Chooses a GPU model. A part of a name also matches. */
  let { value = $bindable(), error }: { value: string; error?: string | undefined } = $props()
  const { cluster } = getConsole()
  const suggestions = $derived(
    cluster.nodes.flatMap(({ inventory }) => inventory?.gpus.map(({ model }) => model) ?? []),
  )
</script>

<TextField
  label={t.gpuModel}
  at="/resources/gpu.model"
  {error}
  {suggestions}
  example={t.anyModel}
  bind:value
/>
