<script lang="ts">
  import type { Cluster } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { roles } from '../../messages/nodes.ts'
  import { t } from '../../messages/settings.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Card from '../../ui/Card.svelte'
  import { unknown } from '../../ui/format.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'

  type Member = Cluster['members'][number]
  const { cluster } = getConsole()
  const columns: Column<Member>[] = [
    { key: 'name', title: words.name, cell: name, by: (member) => member.name, link: true },
    { key: 'role', title: t.role, cell: role, by: (member) => member.role },
    { key: 'address', title: t.address, cell: address, by: (member) => member.address },
    { key: 'reachable', title: t.reachable, cell: reachable },
    { key: 'member', title: t.member, cell: number, by: (member) => member.member, end: true },
  ]
</script>

{#snippet name(member: Member)}{member.name}{/snippet}
{#snippet role(member: Member)}
  {roles[member.role]}
  {#if member.tie_breaker}<Badge>{roles.tieBreaker}</Badge>{/if}
  {#if member.leader}<Badge tone="accent">{t.leader}</Badge>{/if}
{/snippet}
{#snippet address(member: Member)}<code>{member.address}</code>{/snippet}
{#snippet reachable(member: Member)}{member.reachable === null
    ? unknown
    : member.reachable
      ? words.yes
      : words.no}{/snippet}
{#snippet number(member: Member)}{member.member}{/snippet}

<Card title={t.members} flush>
  <Table
    label={t.members}
    rows={cluster.info?.members ?? []}
    {columns}
    key={(member) => String(member.member)}
    href={(member) => href('node', { name: member.name })}
  />
</Card>
