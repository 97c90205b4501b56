<script lang="ts">
  import Crown from '@lucide/svelte/icons/crown'
  import ShieldOff from '@lucide/svelte/icons/shield-off'
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { roles, t } from '../../messages/nodes.ts'
  import Badge from '../../ui/Badge.svelte'
  import { withoutIsolation } from './nodes.ts'

  interface Props {
    node: Node
    leader: boolean
    /** The role too; lists have a column of their own for it. */
    role?: boolean
  }
  const { node, leader, role = false }: Props = $props()
</script>

<span class="badges">
  {#if leader}<Badge tone="accent" icon={Crown} title={t.leaderHint}>{t.leader}</Badge>{/if}
  {#if role}<Badge>{roles[node.role]}</Badge>{/if}
  {#if withoutIsolation(node)}
    <Badge tone="warn" icon={ShieldOff} title={t.noIsolationWhy}>{t.noIsolation}</Badge>
  {/if}
  {#if node.cordon}<Badge tone="warn" title={node.cordon.reason}
      >{!node.cordon.drain ? t.cordoned : node.tasks ? t.draining : t.drained}</Badge
    >{/if}
  {#if node.usage?.disk_low}<Badge tone="bad">{t.diskLow}</Badge>{/if}
</span>

<style>
  .badges {
    display: inline-flex;
    flex-wrap: wrap;
    gap: 0.3rem;
  }
</style>
