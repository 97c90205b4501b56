<script lang="ts">
  import { isDistributed } from '../../../contract/workload/distributed.ts'
  import DataFields from '../../kinds/DataFields.svelte'
  import EnvironmentField from '../../kinds/environment/EnvironmentField.svelte'
  import KernelFields from '../../kinds/environment/KernelFields.svelte'
  import VolumesField from '../../kinds/volume/VolumesField.svelte'
  import { t as datasets } from '../../messages/datasets.ts'
  import { t, typeHints, typeNames } from '../../messages/new-experiment.ts'
  import { words } from '../../messages/words.ts'
  import Field from '../../ui/Field.svelte'
  import TextField from '../../ui/TextField.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import CodeField from './CodeField.svelte'
  import EnvField from './EnvField.svelte'
  import MountsField from './MountsField.svelte'
  import type { NewExperiment } from './new-experiment.svelte.ts'

  const { form }: { form: NewExperiment } = $props()
  const exampleImage = 'python:3.12'
  const fields = $derived(form.errors.fields)
  const { type, query, code } = $derived(form.values)
  // A type that needs the YAML, such as notebook, is listed only while it is chosen.
  const types = $derived(Object.entries({ ...typeNames, ...(!(type in typeNames) && { [type]: type }) }))
</script>

<div class="stack">
  <TextField
    label={words.name}
    error={fields.name}
    hint={t.nameHint}
    bind:value={form.values.name}
    example="resnet-baseline"
  />
  <TextField
    label={t.project}
    optional
    error={fields.project}
    hint={t.projectHint}
    bind:value={form.values.project}
    example="default"
  />
  <TextFields
    bind:form={form.values}
    fields={{
      type: {
        label: t.type,
        options: types,
        hint: isDistributed(type) ? typeHints[type] : undefined,
        error: fields.type,
      },
    }}
  />
  {#if type === 'sql'}
    {@const rows = Math.min(14, Math.max(4, query.split('\n').length + 1))}
    <TextFields
      bind:form={form.values}
      fields={{ query: { label: datasets.sql, hint: datasets.sqlHint, rows, error: fields.query } }}
    />
  {:else if form.values.roles}
    <p class="roles">
      {t.ownRoles(Object.keys(form.values.roles).join(', '))}
    </p>
  {:else}
    <EnvironmentField bind:value={form.values.environment} />
    <TextField
      label={t.image}
      optional
      error={fields.image}
      hint={form.values.environment ? t.imageOfEnvironment : t.imageHint}
      class="mono"
      bind:value={form.values.image}
      disabled={!!form.values.environment}
      example={form.values.environment ? '' : exampleImage}
    />
    <Field label={t.command} error={fields.command} hint={t.commandHint}>
      {#snippet children(control)}
        <textarea
          {...control}
          class="mono"
          rows={Math.min(14, Math.max(4, form.values.command.split('\n').length + 1))}
          bind:value={form.values.command}
          placeholder="python train.py --epochs 20"
          spellcheck="false"></textarea>
      {/snippet}
    </Field>
  {/if}
  {#if type !== 'sql' || code || form.folder}<CodeField {form} error={fields.code} />{/if}
  {#if type !== 'sql'}<KernelFields bind:form={form.values} errors={fields} />{/if}
  <DataFields bind:form={form.values} errors={fields} />
  <MountsField bind:value={form.values.mounts} error={fields.mounts} />
  <VolumesField bind:value={form.values.volumes} error={fields.volumes} />
  {#if !form.values.roles}<EnvField
      bind:env={form.values.env}
      error={fields.env}
      changed={() => form.touched()}
    />{/if}
</div>

<style>
  .roles {
    padding: 0.6rem 0.75rem;
    border-radius: var(--radius-s);
    background: var(--sunken);
    color: var(--text-2);
  }
</style>
