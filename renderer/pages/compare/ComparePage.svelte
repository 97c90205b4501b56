<script lang="ts">
  import { untrack } from 'svelte'
  import GitCompare from '@lucide/svelte/icons/git-compare'
  import ListChecks from '@lucide/svelte/icons/list-checks'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/compare.ts'
  import { t as experiments } from '../../messages/experiments.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import Choice from '../../ui/Choice.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { listed, maxCompared } from './chosen.ts'
  import { Compared } from './compared.svelte.ts'
  import CompareTable from './CompareTable.svelte'
  import { resultsOf } from './results.ts'
  import SharedCharts from './SharedCharts.svelte'

  const { api, cluster, router } = getConsole()
  const ids = $derived(listed(router.query('ids')).slice(0, maxCompared))
  const compared = new Compared(api, cluster, () => ids)
  const runs = $derived(compared.runs)
  const turned = $derived(new Set(listed(router.query('turned'))))
  const metrics = $derived(resultsOf(runs, turned))
  const base = $derived(runs.findIndex(({ experiment }) => experiment.id === router.query('base')))
  const everything = $derived(router.query('rows') === 'all')
  const along = $derived(router.query('along') === 'time' ? 'time' : 'step')
  const others = $derived(href('experiments', undefined, { chosen: ids.join(',') }))

  $effect(() => {
    if (compared.followed) return untrack(() => compared.follow())
  })

  const remove = (id: string) => router.setQuery({ ids: ids.filter((one) => one !== id).join(',') })
  const pin = (id: string) => router.setQuery({ base: id === router.query('base') ? undefined : id })
  function turn(metric: string) {
    const next = new Set(turned)
    if (!next.delete(metric)) next.add(metric)
    router.setQuery({ turned: [...next].join(',') })
  }
</script>

{#snippet choose()}<Button icon={ListChecks} href={others}>{t.choose}</Button>{/snippet}

<PageHead
  title={t.compare}
  parent={{ title: experiments.experiments, href: href('experiments') }}
  actions={choose}
/>
<div class="parts">
  {#each compared.problems as { id, problem } (id)}
    <ProblemView
      problem={problem.code === 'not_found'
        ? { message: t.notFound(id), hint: experiments.notFoundHint }
        : problem}
    >
      {#snippet actions()}<Button small onclick={() => remove(id)}>{t.remove(id)}</Button>{/snippet}
    </ProblemView>
  {/each}
  {#if runs.length}
    <Card title={t.sideBySide} flush>
      {#snippet aside()}
        <Choice
          label={t.rows}
          options={[
            { key: 'differing', title: t.differing },
            { key: 'all', title: t.everything },
          ]}
          current={everything ? 'all' : 'differing'}
          select={(key) => router.setQuery({ rows: key === 'all' ? key : undefined })}
        />
      {/snippet}
      <CompareTable {runs} {metrics} {everything} {base} {pin} {remove} {turn} />
    </Card>
    <SharedCharts
      {runs}
      {along}
      choose={(axis) => router.setQuery({ along: axis === 'time' ? axis : undefined })}
    />
  {:else if compared.reading}<Loading what={t.loading} />
  {:else}
    <Card>
      <EmptyState title={t.nothingYet} icon={GitCompare} actions={choose}>{t.howTo(maxCompared)}</EmptyState>
    </Card>
  {/if}
</div>

<style>
  .parts {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 1rem;
  }
</style>
