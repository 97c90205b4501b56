<script lang="ts">
  import Plus from '@lucide/svelte/icons/plus'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/overview.ts'
  import Button from '../../ui/Button.svelte'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import Activity from './Activity.svelte'
  import InstallCli from './InstallCli.svelte'
  import { myWork } from './my-work.ts'
  import MyWork from './MyWork.svelte'
  import NodeTile from './NodeTile.svelte'
  import Problems from './Problems.svelte'
  import Totals from './Totals.svelte'

  const { api, cluster, login } = getConsole()
  // These are not on the console's watch stream. Local reads also work without a leader.
  const query = { consistency: 'local', page_size: 1000 } as const
  const servers = new Reading(() =>
    Promise.all([
      api.call('sessions.list', { query: { consistency: 'local' } }),
      api.call('endpoints.list', { query }),
      api.call('reservations.list', { query }),
    ]),
  )
  $effect(() => poll(servers, 3000))
  const [sessions, endpoints, reservations] = $derived(servers.value ?? [])
  const own = <T extends { owner: string }>(all: readonly T[] = []) => all.filter((one) => login.owns(one))
  const work = $derived(
    myWork({
      experiments: own(cluster.experiments),
      sessions: own(sessions?.items),
      endpoints: own(endpoints?.items),
    }),
  )
  const reserved = $derived(reservations?.items ?? [])
</script>

<PageHead title={t.overview}>
  {#snippet actions()}
    <InstallCli />
    {#if login.may('sessions.create')}<Button href={href('notebooks', undefined, { do: 'start' })}>
        {t.startNotebook}
      </Button>{/if}
    {#if login.may('experiments.create')}
      <Button kind="primary" icon={Plus} href={href('newExperiment')}>{t.newExperiment}</Button>
    {/if}
  {/snippet}
</PageHead>
{#if !cluster.loaded || !(servers.value ?? servers.problem ?? cluster.silentSince)}
  <Loading />
{:else}
  <div class="page">
    {#if servers.problem && !servers.value}<ProblemView problem={servers.problem} />{/if}
    {#if login.isAdmin}
      <!-- Loaded on demand, because the overview is part of the first load. -->
      {#await import('./AdminHome.svelte') then { default: AdminHome }}<AdminHome />{/await}
    {:else}<Totals {work} reservations={reserved} />{/if}
    <div class="columns">
      <div class="column">
        {#if work.length}<MyWork {work} />{/if}
        <section aria-label={t.fleet} class="fleet">
          {#each cluster.nodes as node (node.id)}<NodeTile {node} reservations={reserved} />{/each}
        </section>
        {#if !work.length}<MyWork {work} />{/if}
      </div>
      <div class="column">
        <Problems />
        <Activity />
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
    grid-template-columns: minmax(0, 1fr) 18rem;
    gap: var(--gap);
  }
  .fleet {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(19rem, 100%), 1fr));
    gap: 0.75rem;
  }
  @media (width < 1100px) {
    .columns {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
