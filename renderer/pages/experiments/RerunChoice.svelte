<script lang="ts">
  import { t } from '../../messages/new-experiment.ts'
  import type { NewExperiment } from './new-experiment.svelte.ts'

  /** Lets a copy of the experiment `id` get today's versions instead of that experiment's. */
  const { form, id }: { form: NewExperiment; id: string } = $props()

  const choose = (isExact: boolean) => (form.values.rerun = isExact ? id : '')
</script>

<label><input type="checkbox" bind:checked={() => !!form.values.rerun, choose} />{t.sameVersions}</label>
