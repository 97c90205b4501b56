<script lang="ts">
  import type { Environment, EnvironmentDefaults } from '../../../contract/kinds/environment.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/environments.ts'
  import Card from '../../ui/Card.svelte'
  import Field from '../../ui/Field.svelte'
  import { Reading } from '../../ui/read.svelte.ts'

  const { environments }: { environments: readonly Environment[] } = $props()
  const { api, notices, login } = getConsole()
  const defaults = new Reading(() => api.call('environmentDefaults.get', {}))
  // The defaults are read again whenever the list is.
  $effect(() => void (environments && defaults.refresh()))

  async function choose(scope: keyof EnvironmentDefaults, select: HTMLSelectElement) {
    const body = { environment: select.value || null }
    await notices.outcome(
      () => api.call(`environmentDefaults.set_${scope}`, { body }),
      t.defaultSaved,
      t.defaultNotSaved,
    )
    await defaults.refresh()
    select.value = defaults.value?.[scope] ?? ''
  }
</script>

{#snippet choice(scope: keyof EnvironmentDefaults, label: string, hint: string)}
  {const current = $derived(defaults.value?.[scope] ?? '')}
  <Field {label} {hint}>
    {#snippet children(control)}
      <select
        {...control}
        value={current}
        disabled={!login.may(`environmentDefaults.set_${scope}`)}
        onchange={(event) => void choose(scope, event.currentTarget)}
      >
        <option value="">{t.none}</option>
        {#each new Set([...environments.map(({ id }) => id), ...(current ? [current] : [])]) as id (id)}
          <option value={id}>{id}</option>
        {/each}
      </select>
    {/snippet}
  </Field>
{/snippet}

<div class="defaults">
  <Card>
    <div class="auto-grid">
      {@render choice('user', t.userDefault, t.userDefaultHint)}
      {@render choice('cluster', t.clusterDefault, t.clusterDefaultHint)}
    </div>
  </Card>
</div>

<style>
  .defaults {
    margin-bottom: 1rem;
  }
</style>
