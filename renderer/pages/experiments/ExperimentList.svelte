<script lang="ts">
  import FlaskConical from '@lucide/svelte/icons/flask-conical'
  import Plus from '@lucide/svelte/icons/plus'
  import Search from '@lucide/svelte/icons/search'
  import Sliders from '@lucide/svelte/icons/sliders-horizontal'
  import Workflow from '@lucide/svelte/icons/workflow'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { filterNames, t } from '../../messages/experiments.ts'
  import { pages } from '../../messages/app.ts'
  import { t as flows } from '../../messages/flows.ts'
  import { words } from '../../messages/words.ts'
  import { clock } from '../../state/clock.svelte.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import Choice from '../../ui/Choice.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import BulkActions from './BulkActions.svelte'
  import DemoButton from '../overview/DemoButton.svelte'
  import { listed, maxCompared } from '../compare/chosen.ts'
  import { filterOf, filters, metricsOf, search, shows } from './experiments.ts'
  import SearchField from '../../ui/SearchField.svelte'
  import DirectoryDrop from './DirectoryDrop.svelte'
  import ExperimentTable from './ExperimentTable.svelte'
  import OlderExperiments from './OlderExperiments.svelte'
  import Templates from './Templates.svelte'

  const { cluster, router, login } = getConsole()
  const mayCreate = $derived(login.may('experiments.create'))
  const filter = $derived(filterOf(router.query('state')))
  const text = $derived(router.query('q'))
  const mine = $derived(router.query('mine') === '1')
  const today = $derived(new Date(clock.now).setHours(0, 0, 0, 0))
  let isSweepOpen = $state(false)
  const topLevel = $derived(cluster.experiments.filter(({ parent }) => !parent))
  const found = $derived(search(topLevel, text).filter((one) => !mine || login.owns(one)))
  const rows = $derived(found.filter((experiment) => shows(filter, experiment, today)))
  const metrics = $derived(metricsOf(topLevel, cluster.results))
  const metric = $derived(metrics.find((one) => one === router.query('metric')) ?? metrics[0])
  // Restore the selection when the user returns from the Compare page.
  let ticked = $state.raw<ReadonlySet<string>>(new Set(listed(router.query('chosen'))))
  // Bulk actions must not affect rows that are deleted or hidden by a filter.
  const selected = $derived(new Set(rows.filter(({ id }) => ticked.has(id)).map(({ id }) => id)))

  const options = $derived(
    filters.map((key) => {
      const count = found.filter((experiment) => shows(key, experiment, today)).length
      return { key, title: `${filterNames[key]}${count ? ` ${count}` : ''}` }
    }),
  )

  function tick(ids: ReadonlySet<string>) {
    ticked = ids
    router.setQuery({ chosen: ids.size <= maxCompared ? [...ids].join(',') : undefined })
  }
</script>

{#snippet newButton()}
  <Button kind="primary" icon={Plus} href={href('newExperiment')}>{t.newExperiment}</Button>
{/snippet}

{#snippet firstSteps()}{@render newButton()}<DemoButton />{/snippet}

{#snippet newButtons()}
  <Button icon={Workflow} href={href('newPipeline')}>{pages.newPipeline}</Button>
  <Button icon={Sliders} onclick={() => (isSweepOpen = true)}>{flows.newSweep}</Button>
  {@render newButton()}
{/snippet}

{#if mayCreate}<DirectoryDrop />{/if}
<PageHead title={t.experiments} {...mayCreate ? { actions: newButtons } : {}} />
{#if isSweepOpen}
  {#await import('../flows/SweepDialog.svelte') then { default: SweepDialog }}
    <SweepDialog close={() => (isSweepOpen = false)} />
  {/await}
{/if}

<div class="tools">
  <Choice
    label={words.state}
    {options}
    current={filter}
    select={(key) => router.setQuery({ state: key === 'all' ? undefined : key })}
  />
  <Button pressed={mine} onclick={() => router.setQuery({ mine: mine ? undefined : '1' })}>{t.mine}</Button>
  {#if metrics.length > 1}
    <label>
      {t.metric}
      <select
        title={t.metricShown}
        value={metric}
        onchange={(event) => router.setQuery({ metric: event.currentTarget.value })}
      >
        {#each metrics as one (one)}<option>{one}</option>{/each}
      </select>
    </label>
  {/if}
  <div class="search">
    <SearchField
      label={t.searchExperiments}
      hint={t.searchBy}
      {text}
      change={(q) => router.setQuery({ q })}
    />
  </div>
</div>

<BulkActions experiments={rows.filter(({ id }) => selected.has(id))} done={() => tick(new Set())} />

<Card flush>
  {#if !cluster.loaded}
    <Loading />
  {:else if rows.length}
    <ExperimentTable label={t.experiments} {rows} {metric} {selected} select={tick} />
  {:else if cluster.experiments.length}
    <EmptyState title={t.nothingMatches} icon={Search}>
      {t.noMatch(text, filter === 'all' ? '' : filterNames[filter])}
      {#snippet actions()}<Button href={href('experiments')}>{t.showAll}</Button>{/snippet}
    </EmptyState>
  {:else}
    <EmptyState
      title={login.me && !mayCreate ? t.noneForYou : t.noExperiments}
      icon={FlaskConical}
      {...mayCreate ? { actions: firstSteps } : {}}
    >
      {t.emptyHint}
    </EmptyState>
    {#if mayCreate}<div class="templates"><Templates /></div>{/if}
  {/if}
</Card>
<OlderExperiments {text} {filter} owner={mine ? login.user : undefined} />

<style>
  .tools {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.75rem;
    margin-bottom: 0.75rem;
  }
  /* On small screens the states take as many rows as they need. */
  .tools > :global([role='radiogroup']) {
    flex-wrap: wrap;
  }
  .templates {
    max-width: 56rem;
    margin: 0 auto;
    padding: 0 1.5rem 2.5rem;
  }
  .search {
    margin-inline-start: auto;
    flex: 1 1 9rem;
    max-width: 13.5rem;
  }
  label {
    display: flex;
    align-items: center;
    gap: 0.4rem;
    color: var(--text-3);
  }
  select {
    max-width: 9rem;
  }
</style>
