<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/new-experiment.ts'
  import type { NewExperiment } from './new-experiment.svelte.ts'

  /** Lets a copy of the experiment `id` start with that experiment's files. */
  const { form, id }: { form: NewExperiment; id: string } = $props()
  const { cluster, login } = getConsole()
  const earlier = $derived(cluster.experiment(id))

  function choose(continues: boolean) {
    // The cluster decides which settings of another user's job are safe to take over.
    if (continues && !(earlier && login.owns(earlier))) void form.fillContinuation(id)
    else form.values.resume = continues ? id : ''
  }
</script>

<label
  ><input type="checkbox" bind:checked={() => form.values.resume === id, choose} />{t.continueFrom(
    earlier?.name ?? id,
  )}</label
>
{#if form.values.resume === id}<p class="muted">{t.resumeHint}</p>{/if}
