<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/new-experiment.ts'
  import type { NewExperiment } from './new-experiment.svelte.ts'

  /** Lets a copy of the experiment `id` start with that experiment's files. */
  const { form, id }: { form: NewExperiment; id: string } = $props()
  const { cluster } = getConsole()
  const earlier = $derived(cluster.experiment(id))

  const choose = (continues: boolean) => (form.values.resume = continues ? id : '')
</script>

<label>
  <input type="checkbox" bind:checked={() => form.values.resume === id, choose} />{t.continueFrom(
    earlier?.name ?? id,
  )}
</label>
{#if form.values.resume === id}<p class="muted">{t.resumeHint}</p>{/if}
