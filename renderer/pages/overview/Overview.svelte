<script module lang="ts">
  /** On the first load, the nodes are rendered one frame before the rest of the page. */
  let isFirstSight = true
</script>

<script lang="ts">
  import { onMount } from 'svelte'
  import FlaskConical from '@lucide/svelte/icons/flask-conical'
  import Plus from '@lucide/svelte/icons/plus'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/overview.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import ExperimentTable from '../experiments/ExperimentTable.svelte'
  import Activity from './Activity.svelte'
  import DemoButton from './DemoButton.svelte'
  import InstallCli from './InstallCli.svelte'
  import NodeTile from './NodeTile.svelte'
  import Problems from './Problems.svelte'
  import Totals from './Totals.svelte'

  const { cluster, login } = getConsole()
  const mayCreate = $derived(login.may('experiments.create'))
  const mine = $derived(
    cluster.experiments.filter((experiment) => !experiment.parent && login.owns(experiment)),
  )
  const shown = $derived(mine.slice(0, 8))
  let whole = $state(!isFirstSight)

  onMount(() => {
    isFirstSight = false
    if (!whole) requestAnimationFrame(() => setTimeout(() => (whole = true)))
  })
</script>

{#snippet newButton()}
  <Button kind="primary" icon={Plus} href={href('newExperiment')}>{t.newExperiment}</Button>
{/snippet}

{#snippet firstSteps()}
  {@render newButton()}
  <DemoButton />
{/snippet}

<PageHead title={t.overview}>
  {#snippet actions()}
    <InstallCli />
    {#if mayCreate}{@render newButton()}{/if}
  {/snippet}
</PageHead>
{#if !cluster.loaded}
  <Loading />
{:else}
  <div class="page">
    <Totals />
    <div class="columns">
      <div class="column">
        <section aria-label={t.fleet} class="fleet">
          {#each cluster.nodes as node (node.id)}<NodeTile {node} />{/each}
        </section>
        {#if whole}<Card title={t.mine} flush>
            {#snippet aside()}{#if mine.length > shown.length}<a href={href('experiments')}
                  >{t.allOf(mine.length)}</a
                >{/if}{/snippet}
            {#if shown.length}
              <ExperimentTable label={t.mine} rows={shown} brief />
            {:else}
              <EmptyState
                title={t.noExperiments}
                icon={FlaskConical}
                {...mayCreate
                  ? { actions: firstSteps, command: 'submarine run --image python:3.12 -- python train.py' }
                  : {}}
              >
                {login.me && !mayCreate ? t.readOnly : t.firstExperiment}
              </EmptyState>
            {/if}
          </Card>{/if}
      </div>
      <div class="column">
        {#if whole}
          <Problems />
          <Activity />
        {/if}
      </div>
    </div>
  </div>
{/if}

<style>
  .page,
  .column {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-content: start;
    gap: var(--gap);
  }
  .columns {
    display: grid;
    grid-template-columns: minmax(0, 1fr) 19rem;
    gap: var(--gap);
  }
  .fleet {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(13rem, 1fr));
    gap: 0.75rem;
  }
  @media (width < 1100px) {
    .columns {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
