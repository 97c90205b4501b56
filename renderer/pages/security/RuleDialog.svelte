<script lang="ts">
  import { untrack } from 'svelte'
  import { ContainerPolicy } from '../../../contract/cluster/policy.ts'
  import { fieldErrors } from '../../../contract/api/problem-schema.ts'
  import { getConsole } from '../../app/context.ts'
  import { policy as p, policyHints, policyKinds, t } from '../../messages/security.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import {
    isDestination,
    isNamed,
    listFrom,
    policyOf,
    type Rule,
    type RuleKind,
    ruleKinds,
    rulesOf,
    ruleTitle,
  } from './policy.ts'

  /** `rule` is the one to edit, or undefined to create one. */
  const { rule, close }: { rule: Rule | undefined; close: () => void } = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => rule)
  let kind = $state<RuleKind>(before?.kind ?? 'mount')
  let what = $state(before?.what ?? '')
  let readOnly = $state(before?.readOnly ?? true)
  let subjects = $state(before?.for.join(' ') ?? '')
  const made = $derived<Rule>({
    kind,
    what: isNamed(kind) ? what.trim() : '',
    readOnly,
    for: isDestination(kind) ? ['*'] : listFrom(subjects),
  })
  const lacking = $derived(made.for.length === 0 || (isNamed(kind) && !made.what))

  async function save(): Promise<string | undefined> {
    const now = rulesOf(await api.call('policy.get', {}))
    const checked = ContainerPolicy.safeParse(policyOf(now, before, made))
    if (!checked.success) return fieldErrors(checked.error)[0]?.message ?? ''
    await api.call('policy.set', { body: checked.data })
    notices.good(p.allowed(ruleTitle(made)))
    return undefined
  }
</script>

<FormDialog title={before ? p.editOne(ruleTitle(before)) : p.addRule} {close} {save} {lacking}>
  {#if !before}
    <Field label={p.kind}>
      {#snippet children(control)}
        <select {...control} bind:value={kind}>
          {#each ruleKinds as one (one)}<option value={one}>{policyKinds[one]}</option>{/each}
        </select>
      {/snippet}
    </Field>
  {/if}
  {#if isNamed(kind)}
    <TextField label={policyKinds[kind]} hint={policyHints[kind]} bind:value={what} />
  {/if}
  {#if kind === 'mount'}
    <label><input type="checkbox" bind:checked={readOnly} />{p.readOnly}</label>
  {/if}
  {#if !isDestination(kind)}
    <TextField label={t.appliesTo} hint={t.appliesToHint} bind:value={subjects} />
  {/if}
  {#if kind === 'root'}<p>{p.rootWarning}</p>{/if}
</FormDialog>

<style>
  p {
    font-size: var(--size-s);
  }
</style>
