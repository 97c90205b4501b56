<script lang="ts">
  import CircleCheck from '@lucide/svelte/icons/circle-check'
  import Clock from '@lucide/svelte/icons/clock'
  import Hand from '@lucide/svelte/icons/hand'
  import Loader from '@lucide/svelte/icons/loader'
  import type { Upgrade } from '../../../contract/cluster/upgrade.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/upgrade.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Card from '../../ui/Card.svelte'
  import { unknown } from '../../ui/format.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'

  type Agent = Upgrade['nodes'][number]
  const { upgrade }: { upgrade: Upgrade } = $props()
  const columns: Column<Agent>[] = [
    { key: 'name', title: words.node, text: (agent) => agent.name, by: (agent) => agent.name, link: true },
    { key: 'version', title: t.currentVersion, cell: version, by: (agent) => agent.version },
    { key: 'before', title: t.previousVersion, text: (agent) => agent.before ?? unknown },
    { key: 'state', title: t.upgrade, cell: state, grow: true },
  ]
  const looks = {
    waiting: { tone: 'neutral', icon: Clock },
    upgrading: { tone: 'accent', icon: Loader },
    done: { tone: 'good', icon: CircleCheck },
  } as const
</script>

{#snippet version(agent: Agent)}{agent.version ?? t.notReported}{/snippet}
{#snippet state({ state: at, by_itself }: Agent)}
  {#if at}<Badge {...looks[at]}>{t[at]}</Badge>{/if}
  {#if !by_itself && at !== 'done'}<Badge tone="warn" icon={Hand} title={t.manualHint}>{t.manual}</Badge>{/if}
{/snippet}

<Card title={t.agents} flush>
  <Table
    label={t.agents}
    rows={upgrade.nodes}
    {columns}
    key={({ node }) => node}
    href={({ name: node }) => href('node', { name: node })}
  />
</Card>
