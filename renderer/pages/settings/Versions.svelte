<script lang="ts">
  import { untrack } from 'svelte'
  import { getConsole } from '../../app/context.ts'
  import Loading from '../../ui/Loading.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import AgentVersions from './AgentVersions.svelte'
  import Releases from './Releases.svelte'
  import UpgradeState from './UpgradeState.svelte'

  const { api, cluster } = getConsole()
  const reading = new Reading(() => api.call('upgrade.get', {}))
  const upgrade = $derived(reading.value)
  const newest = $derived(cluster.events.find(({ code }) => code.startsWith('upgrade.'))?.id)
  const refresh = () => void reading.refresh()

  // Each upgrade step emits an event, but changes to its waiting reason do not.
  $effect(() => {
    void newest
    untrack(refresh)
  })
  const isRunning = $derived(upgrade?.state === 'running')
  $effect(() => (isRunning ? poll(reading, 2000) : undefined))
</script>

<div class="stack">
  {#if upgrade}
    <UpgradeState {upgrade} changed={refresh} />
    <AgentVersions {upgrade} />
  {:else}<Loading problem={reading.problem} />{/if}
  <Releases {upgrade} changed={refresh} />
</div>
