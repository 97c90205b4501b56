<script lang="ts">
  import { isDistributed } from '../../../contract/workload/distributed.ts'
  import { getConsole } from '../../app/context.ts'
  import ClusterField from '../../kinds/compute/ClusterField.svelte'
  import { t } from '../../messages/new-experiment.ts'
  import { words } from '../../messages/words.ts'
  import Field from '../../ui/Field.svelte'
  import TextField from '../../ui/TextField.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import FormMore from './FormMore.svelte'
  import type { NewExperiment } from './new-experiment.svelte.ts'

  const { form }: { form: NewExperiment } = $props()
  const { cluster } = getConsole()
  const fields = $derived(form.errors.fields)
  const { type, nodes, replicas } = $derived(form.values)
  const hasNodes = $derived(isDistributed(type) || (type !== 'sql' && nodes !== ''))
  const nodesField = $derived({ label: t.nodes, hint: t.nodesHint, error: fields.nodes, example: replicas })
  const known = $props.id()
  const models = $derived(
    new Set(cluster.nodes.flatMap(({ inventory }) => inventory?.gpus.map(({ model }) => model) ?? [])),
  )

  /** Specifying a GPU model or GPU memory implies at least one GPU. */
  function wantCard() {
    if (/^0?$/.test(form.values.gpus.trim())) form.values.gpus = '1'
  }
</script>

<div class="grid">
  <ClusterField bind:value={form.values.cluster} error={fields.cluster} />
  {#if !form.values.roles}
    <TextFields bind:form={form.values} fields={{ nodes: hasNodes && nodesField }} />
    <TextField label={words.cpu} error={fields.cpu} hint={t.cpuHint} bind:value={form.values.cpu} />
    <TextField
      label={words.memory}
      error={fields.memory}
      hint={t.memoryHint}
      bind:value={form.values.memory}
    />
    <TextField
      label={t.gpus}
      error={fields.gpus}
      hint={t.gpusHint}
      example="0"
      bind:value={form.values.gpus}
      inputmode="numeric"
    />
    <Field label={t.gpuModel} optional error={fields.gpuModel} hint={t.gpuModelHint}>
      {#snippet children(control)}
        <input
          {...control}
          bind:value={form.values.gpuModel}
          oninput={wantCard}
          list={known}
          autocomplete="off"
        />
        <datalist id={known}
          >{#each models as model (model)}<option value={model}></option>{/each}</datalist
        >
      {/snippet}
    </Field>
    <Field label={t.gpuMemory} optional error={fields.gpuMemory} hint={t.gpuMemoryHint}>
      {#snippet children(control)}
        <input {...control} bind:value={form.values.gpuMemory} oninput={wantCard} autocomplete="off" />
      {/snippet}
    </Field>
  {/if}
  <TextField
    label={t.timeout}
    optional
    error={fields.timeout}
    hint={t.timeoutHint}
    bind:value={form.values.timeout}
  />
  <TextField label={t.tags} optional error={fields.tags} hint={t.tagsHint} bind:value={form.values.tags} />
</div>
<FormMore {form} />

<style>
  .grid {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(9.5rem, 1fr));
    gap: 1rem;
  }
</style>
