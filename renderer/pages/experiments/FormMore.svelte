<script lang="ts">
  import { onMount } from 'svelte'
  import ChevronRight from '@lucide/svelte/icons/chevron-right'
  import { getConsole } from '../../app/context.ts'
  import CallEndpointsField from '../../kinds/endpoint/CallEndpointsField.svelte'
  import TeamField from '../../kinds/TeamField.svelte'
  import { t as models } from '../../messages/models.ts'
  import { t } from '../../messages/new-experiment.ts'
  import { classes } from '../../messages/queue.ts'
  import Field from '../../ui/Field.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import TextField from '../../ui/TextField.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { emptyForm, hasReplicas } from './form.ts'
  import type { NewExperiment } from './new-experiment.svelte.ts'

  /** The advanced fields. They are collapsed unless one has a value or an error. */
  const { form }: { form: NewExperiment } = $props()
  const { api } = getConsole()
  const names = [
    'entrypoint',
    'workdir',
    'replicas',
    'array',
    'team',
    'queue',
    'priority',
    'retries',
    'restart',
    'syncInterval',
    'tensorboard',
    'after',
    'calls',
    'resume',
    'inputs',
    'models',
    'downloads',
  ] as const
  const usual = emptyForm()
  const fields = $derived(form.errors.fields)
  const isSaid = $derived(names.some((name) => form.values[name] !== usual[name] || fields[name]))
  const modelsField = $derived({
    label: models.mounts,
    hint: models.mountsHint,
    error: fields.models,
    rows: 2,
  })
  const downloadsField = $derived({
    label: t.downloads,
    hint: t.downloadsHint,
    error: fields.downloads,
    optional: true,
    rows: 2,
  })
  let unfolded = $state(false)
  const reading = new Reading(async () => (await api.call('queues.list', {})).items)
  const queues = $derived(
    new Set([...(reading.value?.map(({ name }) => name) ?? []), form.values.queue].filter(Boolean)),
  )
  onMount(() => void reading.refresh())
</script>

<details open={unfolded || isSaid} ontoggle={(event) => (unfolded = event.currentTarget.open)}>
  <summary><ChevronRight size={14} />{t.more}<span>{t.moreHint}</span></summary>
  <div class="grid">
    {#if !form.values.roles && form.values.type !== 'sql'}
      <TextField
        label={t.entrypoint}
        optional
        error={fields.entrypoint}
        hint={t.entrypointHint}
        bind:value={form.values.entrypoint}
      />
      <TextField
        label={t.workdir}
        optional
        error={fields.workdir}
        hint={t.workdirHint}
        bind:value={form.values.workdir}
      />
      {#if hasReplicas(form.values)}
        <TextField
          label={t.replicas}
          error={fields.replicas}
          hint={t.replicasHint}
          bind:value={form.values.replicas}
          inputmode="numeric"
        />
      {/if}
    {/if}
    <TextField
      label={t.array}
      optional
      error={fields.array}
      hint={t.arrayHint}
      bind:value={form.values.array}
      example="1-8%2"
    />
    <TextField
      label={t.retries}
      optional
      error={fields.retries}
      hint={t.retriesHint}
      bind:value={form.values.retries}
      inputmode="numeric"
    />
    <Field label={t.restart} error={fields.restart}>
      {#snippet children(control)}
        <select {...control} bind:value={form.values.restart}>
          <option value="">{t.restartNever}</option>
          <option value="on-failure">{t.restartOnFailure}</option>
          <option value="always">{t.restartAlways}</option>
        </select>
      {/snippet}
    </Field>
    <TeamField bind:value={form.values.team} error={fields.team} />
    <Field label={t.queue} error={fields.queue} hint={t.queueHint}>
      {#snippet children(control)}
        <select {...control} bind:value={form.values.queue}>
          <option value="">{t.defaultQueue}</option>
          {#each queues as name (name)}<option value={name}>{name}</option>{/each}
        </select>
      {/snippet}
    </Field>
    <Field label={t.priority} error={fields.priority} hint={t.priorityHint}>
      {#snippet children(control)}
        <select {...control} bind:value={form.values.priority}>
          <option value="">{t.queueDefault}</option>
          {#each Object.entries(classes) as [name, title] (name)}<option value={name}>{title}</option>{/each}
        </select>
      {/snippet}
    </Field>
    <Field label={t.syncInterval} optional error={fields.syncInterval} hint={t.syncIntervalHint}>
      {#snippet children(control)}
        <input {...control} bind:value={form.values.syncInterval} placeholder="10 mins" autocomplete="off" />
      {/snippet}
    </Field>
    <Field label={t.tensorboard} error={fields.tensorboard}>
      {#snippet children(control)}
        <select {...control} bind:value={form.values.tensorboard}>
          <option value="">{t.onDemand}</option>
          <option value="enabled">{t.withExperiment}</option>
        </select>
      {/snippet}
    </Field>
    <div class="wide">
      <TextField
        label={t.after}
        optional
        error={fields.after}
        hint={t.afterHint}
        bind:value={form.values.after}
      />
    </div>
    <div class="wide">
      <TextField
        label={t.resumeFrom}
        optional
        error={fields.resume}
        hint={t.resumeHint}
        bind:value={form.values.resume}
        example="my-run"
      />
    </div>
    <div class="wide"><CallEndpointsField bind:value={form.values.calls} /></div>
    <div class="wide"><TextFields bind:form={form.values} fields={{ models: modelsField }} /></div>
    <div class="wide"><TextFields bind:form={form.values} fields={{ downloads: downloadsField }} /></div>
    <div class="wide">
      <TextField
        label={t.inputs}
        optional
        error={fields.inputs}
        hint={t.inputsHint}
        class="mono"
        rows={2}
        bind:value={form.values.inputs}
        example="my-run/checkpoints:/model"
      />
    </div>
  </div>
</details>

<style>
  details {
    margin-top: 1rem;
  }
  summary {
    display: flex;
    align-items: center;
    gap: 0.35rem;
    width: fit-content;
    font-weight: 550;
    cursor: pointer;
    list-style: none;
  }
  summary span {
    font-size: var(--size-s);
    font-weight: 400;
    color: var(--text-3);
  }
  details[open] > summary :global(svg) {
    rotate: 90deg;
  }
  .grid {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(9.5rem, 1fr));
    gap: 1rem;
    margin-top: 0.875rem;
  }
  .wide {
    grid-column: 1 / -1;
  }
</style>
