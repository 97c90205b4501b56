<script lang="ts">
  import GitCompare from '@lucide/svelte/icons/git-compare'
  import ListChecks from '@lucide/svelte/icons/list-checks'
  import { getConsole } from '../../app/context.ts'
  import { href, projectHref } from '../../app/routes.ts'
  import { kindTitles } from '../../kinds/index.ts'
  import { t } from '../../messages/compare.ts'
  import { t as list } from '../../messages/experiments.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import RunResults from '../runs/RunResults.svelte'
  import ParameterPlots from '../charts/ParameterPlots.svelte'
  import TensorBoardButton from '../runs/TensorBoardButton.svelte'
  import { maxCompared } from './chosen.ts'
  import { followCompared } from './compared.svelte.ts'
  import Differences from './Differences.svelte'

  const compared = followCompared(getConsole())
  const { ids, ofRuns, subjects, partial, problem, problemOf, remove } = $derived(compared())
  const experiments = $derived([...new Set(subjects.flatMap(({ experiment }) => experiment ?? []))])
  const project = $derived(subjects[0]?.settings.get('project'))
  const parent = $derived(
    ofRuns
      ? { title: project ?? kindTitles.projects, href: projectHref(project ?? '') }
      : { title: list.experiments, href: href('experiments') },
  )
</script>

<PageHead title={ofRuns ? t.compareRuns : t.compare} {parent}>
  {#snippet actions()}
    {#if experiments.length}<TensorBoardButton {experiments} />{/if}
    {#if !ofRuns}<Button icon={ListChecks} href={href('experiments', undefined, { chosen: ids.join() })}>
        {t.choose}
      </Button>{/if}
  {/snippet}
</PageHead>
<div class="stack">
  {#if problem}<ProblemView {problem} />{/if}
  {#each ids as id (id)}
    {const problem = $derived(problemOf(id))}
    {#if problem}
      <ProblemView {problem}>
        {#snippet actions()}<Button small onclick={() => remove(id)}>{t.remove(id)}</Button>{/snippet}
      </ProblemView>
    {/if}
  {/each}
  {#if subjects.length}
    <RunResults {subjects} {partial} />
    <ParameterPlots {subjects} />
    <Differences {subjects} {remove} />
  {:else if !ids.length}
    <Card><EmptyState title={t.nothingYet} icon={GitCompare}>{t.howTo(maxCompared)}</EmptyState></Card>
  {:else if !problem && !ids.every(problemOf)}<Loading />{/if}
</div>
