<script lang="ts">
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t as experiments } from '../../messages/experiments.ts'
  import { t } from '../../messages/flows.ts'
  import { FullExperiments } from '../../state/full-experiments.svelte.ts'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Loading from '../../ui/Loading.svelte'
  import ArtifactsTab from '../experiments/ArtifactsTab.svelte'
  import DeleteOutputs from '../experiments/DeleteOutputs.svelte'
  import FlowArtifacts from './FlowArtifacts.svelte'

  /** Shows the outputs of a sweep's best trial or a pipeline's last step, which may be a sweep or a pipeline. */
  const { experiment, isInFlow = false }: { experiment: Experiment; isInFlow?: boolean } = $props()
  const { api, cluster } = getConsole()
  const id = $derived(experiment.progress?.result)
  const full = new FullExperiments(api, cluster, () => (id ? [id] : []))
  const result = $derived(id ? full.get(id) : undefined)
</script>

{#if !isInFlow}<div><DeleteOutputs {experiment} /></div>{/if}
{#if result?.progress}<FlowArtifacts experiment={result} isInFlow />
{:else if result?.tasks.length}
  <p>{t.outputsOf} <a href={href('experiment', { id: result.id })}>{result.name}</a></p>
  <ArtifactsTab experiment={result} isInFlow />
{:else if id && !result}<Loading problem={full.problem(id)} />
{:else}<EmptyState title={experiments.noFiles}>{t.noResult}</EmptyState>{/if}

<style>
  div {
    margin-bottom: 0.75rem;
  }
</style>
