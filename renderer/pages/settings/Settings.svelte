<script lang="ts">
  import PackagePlus from '@lucide/svelte/icons/package-plus'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/settings.ts'
  import { t as upgrade } from '../../messages/upgrade.ts'
  import Button from '../../ui/Button.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import Tabs from '../../ui/Tabs.svelte'
  import General from './General.svelte'
  import ImportRelease from './ImportRelease.svelte'
  import Recovery from './Recovery.svelte'
  import Versions from './Versions.svelte'

  const { router, login } = getConsole()
  let importing = $state(false)
  const all = [
    { key: 'general', title: t.general, panel: General },
    { key: 'versions', title: t.versions, panel: Versions },
    { key: 'recovery', title: t.recovery, panel: Recovery },
  ] as const
  const admin = $derived(login.may('releases.import'))
  const current = $derived((admin && all.find(({ key }) => key === router.query('tab'))) || all[0])
  const Panel = $derived(current.panel)
  const open = (key: string) => router.turnTo({ tab: key === 'general' ? undefined : key })
</script>

<PageHead title={t.settings}>
  {#snippet actions()}
    {#if admin && current.key === 'versions'}
      <Button kind="primary" icon={PackagePlus} onclick={() => (importing = true)}
        >{upgrade.importRelease}</Button
      >
    {/if}
  {/snippet}
</PageHead>
{#if admin}
  <Tabs label={t.tabs} tabs={all} current={current.key} panel="settings-panel" select={open} />
{/if}
<div id="settings-panel" role={admin ? 'tabpanel' : undefined} aria-label={admin ? current.title : undefined}>
  <Panel />
</div>
{#if importing}<ImportRelease close={() => (importing = false)} />{/if}
