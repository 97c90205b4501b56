<script lang="ts">
  import ShieldCheck from '@lucide/svelte/icons/shield-check'
  import { ContainerPolicy } from '../../../contract/cluster/policy.ts'
  import { getConsole } from '../../app/context.ts'
  import { policy as p, policyKinds, t } from '../../messages/security.ts'
  import Badge from '../../ui/Badge.svelte'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import { policyOf, type Rule, rulesOf, ruleTitle, subjectsText } from './policy.ts'
  import RuleDialog from './RuleDialog.svelte'

  const { api, login } = getConsole()
  const reading = new Reading(async () => rulesOf(await api.call('policy.get', {})))
  const columns: Column<Rule>[] = [
    { key: 'what', title: p.permission, cell: what, grow: true },
    { key: 'who', title: t.appliesTo, text: (rule) => subjectsText(rule.for) },
  ]

  async function remove(rule: Rule) {
    // Another admin may have changed the policy since it was listed.
    const now = rulesOf(await api.call('policy.get', {}))
    await api.call('policy.set', { body: ContainerPolicy.parse(policyOf(now, rule, undefined)) })
  }
</script>

{#snippet what(rule: Rule)}
  {ruleTitle(rule)}
  {#if rule.what}<small>{policyKinds[rule.kind]}</small>{/if}
  {#if rule.kind === 'mount' && !rule.readOnly}<Badge tone="warn">{p.writable}</Badge>{/if}
{/snippet}

<List
  label={t.containers}
  {reading}
  {columns}
  key={(rule) => JSON.stringify(rule)}
  hint={p.hint}
  empty={p.none}
  icon={ShieldCheck}
  follows="policy"
  rowName={ruleTitle}
  readonly={!login.isAdmin}
  create={p.addRule}
  editable
  deletion={{ effect: p.revokeEffect, run: remove }}
>
  {#snippet form(close, rule)}<RuleDialog {rule} {close} />{/snippet}
</List>
