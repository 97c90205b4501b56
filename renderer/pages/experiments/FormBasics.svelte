<script lang="ts">
  import EnvironmentField from '../../kinds/environment/EnvironmentField.svelte'
  import GpuField from '../../kinds/GpuField.svelte'
  import ImageField from '../../kinds/ImageField.svelte'
  import { t as datasets } from '../../messages/datasets.ts'
  import { t } from '../../messages/new-experiment.ts'
  import { words } from '../../messages/words.ts'
  import TextField from '../../ui/TextField.svelte'
  import CodeField from './CodeField.svelte'
  import type { NewExperiment } from './new-experiment.svelte.ts'

  /** The six fields that most experiments need. */
  const { form }: { form: NewExperiment } = $props()
  const fields = $derived(form.errors.fields)
  const { type, query, code, command, roles, cluster } = $derived(form.values)
  const rowsOf = (text: string, least: number) => Math.min(14, Math.max(least, text.split('\n').length))
</script>

{#if type !== 'sql' || code || form.folder}<CodeField {form} error={fields.code} />{/if}
{#if type === 'sql'}
  <TextField
    label={datasets.sql}
    hint={datasets.sqlHint}
    class="mono"
    rows={rowsOf(query, 4)}
    error={fields.query}
    bind:value={form.values.query}
  />
{:else if roles}<p class="muted">{t.ownRoles(Object.keys(roles).join(', '))}</p>
{:else}
  <TextField
    label={t.command}
    hint={t.commandHint}
    class="mono"
    rows={rowsOf(command, 2)}
    error={fields.command}
    example="python train.py --epochs 20"
    bind:value={form.values.command}
  />
{/if}
<div class="form-grid">
  <TextField label={words.name} error={fields.name} example="resnet-baseline" bind:value={form.values.name} />
  {#if !roles}<GpuField
      error={fields.gpus}
      isRemote={!['', 'local'].includes(cluster)}
      bind:value={form.values.gpus}
    />{/if}
  {#if !roles && type !== 'sql'}
    <ImageField error={fields.image} disabled={!!form.values.environment} bind:value={form.values.image} />
    <EnvironmentField bind:value={form.values.environment} />
  {/if}
</div>
