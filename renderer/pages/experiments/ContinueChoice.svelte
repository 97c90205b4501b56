<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/new-experiment.ts'
  import type { NewExperiment } from './new-experiment.svelte.ts'

  /** Lets a copy of the experiment `id` start with that experiment's files. */
  const { form, id }: { form: NewExperiment; id: string } = $props()
  const { cluster } = getConsole()
  // The copied experiment may itself continue another.
  const source = $derived(form.values.resume || id)

  const choose = (continues: boolean) => (form.values.resume = continues ? id : '')
</script>

<label>
  <input type="checkbox" bind:checked={() => !!form.values.resume, choose} />{t.continueFrom(
    cluster.experiment(source)?.name ?? source,
  )}
</label>
{#if form.values.resume}<p class="muted">{t.resumeHint}</p>{/if}
