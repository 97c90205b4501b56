<script lang="ts">
  import { untrack } from 'svelte'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/upgrade.ts'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import AgentVersions from './AgentVersions.svelte'
  import Releases from './Releases.svelte'
  import UpgradeState from './UpgradeState.svelte'

  const { api, cluster } = getConsole()
  const reading = new Reading(() => api.call('upgrade.get', {}))
  const upgrade = $derived(reading.value)
  const newest = $derived(cluster.events.find(({ code }) => code.startsWith('upgrade.'))?.id)
  const refresh = () => void reading.refresh()

  // Each step is an event; what a step waits for is not.
  $effect(() => {
    void newest
    untrack(refresh)
  })
  $effect(() => {
    if (upgrade?.state !== 'running') return
    const timer = setInterval(refresh, 2000)
    return () => clearInterval(timer)
  })
</script>

<div class="column">
  {#if upgrade}
    <UpgradeState {upgrade} changed={refresh} />
    <AgentVersions {upgrade} />
  {:else if reading.problem}<ProblemView problem={reading.problem} />
  {:else}<Loading what={t.loadingVersions} />{/if}
  <Releases {upgrade} changed={refresh} />
</div>

<style>
  .column {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 1rem;
  }
</style>
