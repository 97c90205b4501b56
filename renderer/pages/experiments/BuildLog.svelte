<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/steps.ts'
  import { FullExperiments } from '../../state/full-experiments.svelte.ts'
  import Loading from '../../ui/Loading.svelte'
  import LatestLog from './LatestLog.svelte'
  import TaskLog from './TaskLog.svelte'

  /** Shows the log of the build `id`. With `link` to the whole log, it shows only the last lines. */
  const { id, link }: { id: string; link?: string } = $props()
  const { api, cluster } = getConsole()
  const full = new FullExperiments(api, cluster, () => [id])
  const build = $derived(full.get(id))
</script>

{#if !build}<Loading problem={full.problem(id)} />
{:else if link}<LatestLog experiment={build} heading={t.buildLog} {link} />
{:else}{#key id}<TaskLog experiment={build} task="" attempt={undefined} />{/key}{/if}
