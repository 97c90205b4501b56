<script lang="ts">
  import ShieldCheck from '@lucide/svelte/icons/shield-check'
  import { ContainerPolicy } from '../../../contract/cluster/policy.ts'
  import { getConsole } from '../../app/context.ts'
  import { policy as p, policyKinds, t } from '../../messages/security.ts'
  import { words } from '../../messages/words.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import { policyOf, type Rule, rulesOf, ruleTitle, subjectsText } from './policy.ts'
  import RuleDialog from './RuleDialog.svelte'

  const { admin }: { admin: boolean } = $props()
  const { api, notices } = getConsole()
  const reading = new Reading(async () => rulesOf(await api.call('policy.get', {})))
  let editing = $state.raw<Rule | 'new'>()
  const columns = $derived<Column<Rule>[]>([
    { key: 'what', title: p.permission, cell: what, grow: true },
    { key: 'who', title: t.appliesTo, cell: who },
    ...(admin ? [{ key: 'do', title: words.edit, cell: change, quiet: true, end: true }] : []),
  ])

  async function remove(rule: Rule) {
    try {
      // As it is by now: somebody else may have changed another part.
      const now = rulesOf(await api.call('policy.get', {}))
      await api.call('policy.set', { body: ContainerPolicy.parse(policyOf(now, rule, undefined)) })
      notices.good(p.revoked(ruleTitle(rule)))
    } catch (error) {
      notices.bad(t.updateFailed(ruleTitle(rule)), error)
    }
    await reading.refresh()
  }
  function closed() {
    editing = undefined
    void reading.refresh()
  }
</script>

{#snippet what(rule: Rule)}
  {ruleTitle(rule)}
  {#if rule.what}<small>{policyKinds[rule.kind]}</small>{/if}
  {#if rule.kind === 'mount' && !rule.readOnly}<Badge tone="warn">{p.writable}</Badge>{/if}
{/snippet}
{#snippet who(rule: Rule)}{subjectsText(rule.for)}{/snippet}
{#snippet change(rule: Rule)}
  {@const title = p.revokeOne(ruleTitle(rule))}
  <span class="actions">
    <Button small label={p.editOne(ruleTitle(rule))} onclick={() => (editing = rule)}>{words.edit}</Button>
    <ConfirmButton
      verb={p.revoke}
      label={title}
      title="{title}?"
      effect={p.revokeEffect}
      act={() => remove(rule)}
    />
  </span>
{/snippet}

{#snippet add()}<Button onclick={() => (editing = 'new')}>{p.addRule}</Button>{/snippet}
<List
  label={t.containers}
  {reading}
  what={p.loading}
  {columns}
  key={(rule) => JSON.stringify(rule)}
  hint={p.hint}
  empty={p.none}
  command={admin ? 'submarine policy set policy.yaml' : undefined}
  icon={ShieldCheck}
  add={admin ? add : undefined}
  follows="policy"
/>
{#if editing}<RuleDialog rule={editing === 'new' ? undefined : editing} close={closed} />{/if}
