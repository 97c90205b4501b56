<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { auditLog as a } from '../../messages/security.ts'
  import Choice from '../../ui/Choice.svelte'
  import { type AuditFilterValues, filterFromQuery } from './audit.ts'

  const { change }: { change: (wanted: AuditFilterValues) => void } = $props()
  const { router } = getConsole()
  // The filter is in the URL, so that it can be shared and bookmarked.
  const before = filterFromQuery((name) => router.query(name))
  let { actor, action, object, from, to } = $state(before)
  let decision = $state<'all' | 'allowed' | 'refused'>(before.decision || 'all')
  const decisions = [
    { key: 'all', title: a.all },
    { key: 'allowed', title: a.allowed },
    { key: 'refused', title: a.refused },
  ] as const

  function tell() {
    const wanted: AuditFilterValues = {
      actor,
      action,
      object,
      decision: decision === 'all' ? '' : decision,
      from,
      to,
    }
    router.setQuery(
      Object.fromEntries(Object.entries(wanted).map(([name, value]) => [name, value || undefined])),
    )
    change(wanted)
  }
</script>

<form
  onsubmit={(event) => {
    event.preventDefault()
    tell()
  }}
>
  <input
    aria-label={a.actor}
    placeholder={a.actorHint}
    bind:value={actor}
    onchange={tell}
    autocapitalize="none"
  />
  <input
    aria-label={a.action}
    placeholder={a.actionHint}
    bind:value={action}
    onchange={tell}
    autocapitalize="none"
  />
  <input
    aria-label={a.object}
    placeholder={a.objectHint}
    bind:value={object}
    onchange={tell}
    autocapitalize="none"
  />
  <label>{a.since} <input type="date" bind:value={from} onchange={tell} /></label>
  <label>{a.until} <input type="date" bind:value={to} onchange={tell} /></label>
  <Choice
    label={a.result}
    options={decisions}
    current={decision}
    select={(key) => {
      decision = key
      tell()
    }}
  />
</form>

<style>
  form {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.5rem;
    margin-bottom: 0.75rem;
  }
  input:not([type='date']) {
    width: 11rem;
  }
  label {
    display: flex;
    align-items: center;
    gap: 0.35rem;
    color: var(--text-2);
    font-size: var(--size-s);
  }
</style>
