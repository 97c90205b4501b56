<script lang="ts">
  import { onMount } from 'svelte'
  import { askDesktop } from '../../api/desktop.ts'
  import Card from '../../ui/Card.svelte'
  import ClusterCreated from './ClusterCreated.svelte'
  import { HostWork } from './host-work.svelte.ts'
  import HostCard from './HostCard.svelte'
  import HostForm from './HostForm.svelte'
  import { type ClusterNode, countHosts } from './hosts.ts'
  import NextStep from './NextStep.svelte'

  interface Props {
    mode: 'create' | 'join'
    nodes?: readonly ClusterNode[]
    end: string
    finish: () => void
  }
  const { mode, nodes = [], end, finish }: Props = $props()
  const work = new HostWork()
  const view = $derived(work.view)
  const created = $derived(view?.created)

  onMount(() => {
    const left = new AbortController()
    void askDesktop('hosts.begin', { mode }).then(() => work.follow(left.signal))
    return () => left.abort()
  })
</script>

{#if view}
  <div class="stack">
    {#if created && !created.passwordSaved}<ClusterCreated name={created.name} />{/if}
    {#if view.hosts.length}
      <div class="auto-grid" style:--column="21rem">
        {#each view.hosts as host (host.target)}
          <HostCard
            {host}
            founder={view.founder}
            waits={created?.passwordSaved === false && view.founder === host.target}
          />
        {/each}
      </div>
    {/if}
    {#if !created && !(mode === 'create' && countHosts(view).working)}
      <Card>
        {#key view.hosts.length > 0}<HostForm first={view.hosts.length === 0} joins={mode === 'join'} />{/key}
      </Card>
    {/if}
    {#if view.hosts.length}<NextStep {view} {nodes} {end} {finish} />{/if}
  </div>
{/if}
