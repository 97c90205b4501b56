<script lang="ts">
  import Crown from '@lucide/svelte/icons/crown'
  import ShieldOff from '@lucide/svelte/icons/shield-off'
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { getConsole } from '../../app/context.ts'
  import { roles, t } from '../../messages/nodes.ts'
  import Badge from '../../ui/Badge.svelte'
  import { withoutIsolation } from './nodes.ts'

  interface Props {
    node: Node
    /** Also shows the node's Raft role to admins. */
    role?: boolean
  }
  const { node, role = false }: Props = $props()
  const { cluster, login } = getConsole()
</script>

<span class="badges">
  {#if role && login.isAdmin}
    <Badge>{roles[node.role]}</Badge>
    {#if cluster.info?.leader === node.id}<Badge tone="accent" icon={Crown} title={t.leaderHint}>
        {t.leader}
      </Badge>{/if}
  {/if}
  {#if node.tie_breaker}<Badge>{roles.tieBreaker}</Badge>{/if}
  {#if withoutIsolation(node)}
    <Badge tone="warn" icon={ShieldOff} title={t.noIsolationWhy}>{t.noIsolation}</Badge>
  {/if}
  {#if node.cordon}<Badge tone="warn" title={node.cordon.reason}>
      {!node.cordon.drain ? t.cordoned : node.tasks ? t.draining : t.drained}
    </Badge>{/if}
  {#if node.usage?.disk_low}<Badge tone="bad">{t.diskLow}</Badge>{/if}
</span>

<style>
  .badges {
    display: inline-flex;
    flex-wrap: wrap;
    gap: 0.3rem;
  }
</style>
