<script lang="ts">
  import Crown from '@lucide/svelte/icons/crown'
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/overview.ts'
  import { words } from '../../messages/words.ts'
  import Meter from '../../ui/Meter.svelte'
  import Status from '../../ui/Status.svelte'
  import GpuTiles from '../nodes/GpuTiles.svelte'
  import NodeBadges from '../nodes/NodeBadges.svelte'
  import { cpuLevel, memoryLevel } from '../nodes/nodes.ts'

  const { node }: { node: Node } = $props()
  const { cluster, login } = getConsole()
</script>

<article class={node.liveness}>
  <header>
    <a href={href('node', { name: node.name })}>{node.name}</a>
    {#if login.isAdmin && cluster.info?.leader === node.id}
      <span class="leader" role="img" aria-label={t.leader} title={t.leaderHint}><Crown size={13} /></span>
    {/if}
    <span class="space"></span>
    <Status state={node.liveness} />
  </header>
  <Meter slim label={words.cpu} {...cpuLevel(node)} />
  <Meter slim label={words.memory} {...memoryLevel(node)} />
  <footer>
    {#if node.inventory?.gpus.length}<GpuTiles {node} />{:else if node.inventory}<span class="quiet"
        >{t.noGpu}</span
      >{/if}
    <span class="space"></span>
    <NodeBadges {node} />
    <span class="quiet">{node.tasks ? t.tasks(node.tasks) : t.noTasks}</span>
  </footer>
</article>

<style>
  article {
    position: relative;
    display: grid;
    grid-template: auto auto auto 1fr / minmax(0, 1fr);
    gap: 0.625rem;
    padding: 0.75rem 0.875rem;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--surface);
    box-shadow: var(--shadow);
    transition: border-color 0.12s;
  }
  article:hover {
    border-color: var(--line-strong);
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
  a {
    min-width: 0;
    font-size: var(--size-m);
    font-weight: 590;
    color: var(--text);
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  a::after {
    content: '';
    position: absolute;
    inset: 0;
  }
  a:hover {
    text-decoration: none;
  }
  a:focus-visible {
    outline: none;
  }
  a:focus-visible::after {
    outline: 2px solid var(--accent);
    outline-offset: 2px;
    border-radius: var(--radius);
  }
  footer {
    display: flex;
    flex-wrap: wrap;
    align-items: start;
    align-content: start;
    gap: 0.4rem;
    min-height: 1.75rem;
    font-size: var(--size-s);
  }
  .space {
    flex: 1;
  }
  .quiet {
    color: var(--text-3);
  }
</style>
