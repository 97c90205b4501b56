<script lang="ts">
  import Crown from '@lucide/svelte/icons/crown'
  import { gpuGroups } from '../../../contract/cluster/gpu-use.ts'
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { nodeState } from '../../../contract/cluster/node-state.ts'
  import type { Reservation } from '../../../contract/workload/scheduling.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/overview.ts'
  import { words } from '../../messages/words.ts'
  import { clock } from '../../state/clock.svelte.ts'
  import Meter from '../../ui/Meter.svelte'
  import Status from '../../ui/Status.svelte'
  import NodeBadges from '../nodes/NodeBadges.svelte'
  import { cpuLevel, memoryLevel, reservationNotices } from '../nodes/nodes.ts'
  import GpuUse from './GpuUse.svelte'
  import { reservedForOthers } from './totals.ts'

  const { node, reservations }: { node: Node; reservations: readonly Reservation[] } = $props()
  const { cluster, login } = getConsole()
  const groups = $derived(gpuGroups(node))
  const isReserved = $derived(reservedForOthers(reservations, login.actor, clock.now).includes(node.id))
  const models = $derived([...new Set(groups.map(({ model }) => model))])
</script>

<article class={node.liveness} aria-label={node.name}>
  <header>
    <a href={href('node', { name: node.name })}>{node.name}</a>
    {#if login.isAdmin && cluster.info?.leader === node.id}
      <span class="leader" role="img" aria-label={t.leader} title={t.leaderHint}><Crown size={13} /></span>
    {/if}
    <span class="quiet model">
      {models.length === 1 ? models[0] : node.inventory && !models.length ? t.noGpu : ''}
    </span>
    <Status state={nodeState(node)} compact={nodeState(node) === 'ready'} />
  </header>
  {#if groups.length}
    <ul>
      {#each groups as group, at (at)}<GpuUse
          {node}
          {group}
          {isReserved}
          withModel={models.length > 1}
        />{/each}
    </ul>
  {:else}
    <Meter slim label={words.cpu} {...cpuLevel(node)} />
    <Meter slim label={words.memory} {...memoryLevel(node)} />
  {/if}
  {#each reservationNotices(node, reservations, clock.now) as { text }, at (at)}<p class="quiet">
      {text}
    </p>{/each}
  <NodeBadges {node} />
</article>

<style>
  article {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-content: start;
    gap: 0.5rem;
    padding: 0.75rem 0.875rem;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--surface);
    box-shadow: var(--shadow);
  }
  article > :global(.badges:not(:has(*))) {
    display: none;
  }
  .leader {
    color: var(--accent);
  }
  .unreachable {
    border-color: color-mix(in oklab, var(--bad) 45%, var(--line));
  }
  header {
    display: flex;
    align-items: center;
    gap: 0.4rem;
    font-size: var(--size-s);
  }
  a,
  .model {
    min-width: 0;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  a {
    font-size: var(--size-m);
    font-weight: 590;
    color: var(--text);
  }
  .model {
    flex: 1;
  }
  ul {
    display: grid;
    grid-template-columns: fit-content(40%) minmax(0, 1fr);
    gap: 0.3rem 0.5rem;
  }
  .quiet {
    font-size: var(--size-s);
    color: var(--text-3);
  }
</style>
