<script lang="ts">
  import type { Compute } from '../../../contract/kinds/compute.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/computes.ts'
  import Button from '../../ui/Button.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import ResourcePage from '../ResourcePage.svelte'
  import CheckDialog from './CheckDialog.svelte'
  import ComputeDialog from './ComputeDialog.svelte'
  import { icon } from './icon.ts'

  const { api, login, notices } = getConsole()
  const columns = $derived([
    { key: 'submitter', title: t.submitter, cell: submitter },
    ...(login.may('computeDefault.set') ? [{ key: 'default', title: t.myDefault, cell: choice }] : []),
    ...(login.isAdmin ? [{ key: 'check', title: t.check, cell: check, quiet: true }] : []),
  ])
  let checked = $state<string>()
  const usual = new Reading(() => api.call('computeDefault.get', {}))
  void usual.refresh()

  async function setDefault(cluster: string) {
    await notices.outcome(
      () => api.call('computeDefault.set', { body: { cluster } }),
      t.defaultSet(cluster),
      t.defaultNotSet,
    )
    await usual.refresh()
  }
</script>

{#snippet choice({ name }: Compute)}
  {const isDefault = $derived(usual.value?.cluster === name)}
  <Button small onclick={() => void setDefault(isDefault ? 'local' : name)}>
    {isDefault ? t.unsetDefault : t.makeDefault}
  </Button>
{/snippet}
{#snippet submitter(one: Compute)}{one.submitter}
  <code>{one.settings.namespace ?? one.settings.url}</code>{/snippet}
{#snippet check({ name }: Compute)}
  <Button small label={t.checkOne(name)} onclick={() => (checked = name)}>{t.check}</Button>
{/snippet}

<ResourcePage kind="compute" {icon} live texts={t} {columns}>
  {#snippet children(computes)}
    {const cluster = $derived(usual.value?.cluster ?? 'local')}
    {#if cluster !== 'local' && !computes.some(({ name }) => name === cluster)}
      <p role="status">
        {t.defaultMissing(cluster)}
        <Button small onclick={() => void setDefault('local')}>{t.unsetDefault}</Button>
      </p>
    {/if}
  {/snippet}
  {#snippet form(compute, close)}<ComputeDialog {compute} {close} />{/snippet}
</ResourcePage>
{#if checked}<CheckDialog compute={checked} close={() => (checked = undefined)} />{/if}

<style>
  p {
    margin-bottom: 0.75rem;
  }
</style>
