<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { pages } from '../../messages/app.ts'
  import { t } from '../../messages/mirror.ts'
  import Badge from '../../ui/Badge.svelte'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import Tabs from '../../ui/Tabs.svelte'
  import Content from './Content.svelte'
  import Imports from './Imports.svelte'
  import Misses from './Misses.svelte'

  const { api, login, notices, router } = getConsole()
  const reading = new Reading(() => api.call('mirror.get', {}))
  // A miss causes no event.
  $effect(() => poll(reading, 5000))
  const mirror = $derived(reading.value)
  const note = (count = 0) => (count ? { note: String(count) } : {})
  const tabs = $derived([
    { key: 'content', title: t.content },
    { key: 'misses', title: t.misses, ...note(mirror?.misses.length) },
    { key: 'imports', title: t.imports, ...note(mirror?.imports.length) },
  ])
  const current = $derived(tabs.find(({ key }) => key === router.query('tab'))?.key ?? 'content')
  const select = (key: string) => router.turnTo({ tab: key === 'content' ? undefined : key })
  /** The content changes with the imports and their approvals. */
  const version = $derived(mirror?.imports.map(({ id, approved_by }) => `${id} ${approved_by}`).join())

  async function change(call: () => Promise<unknown>, done: string): Promise<void> {
    await notices.outcome(call, done, t.notChanged)
    await reading.refresh()
  }
  async function setOffline(offline: boolean) {
    const settings = await api.call('environmentSettings.get', {})
    await api.call('environmentSettings.set', { body: { ...settings, offline } })
  }
</script>

<PageHead title={pages.mirror}>
  {#snippet beside()}
    {#if mirror}<Badge tone={mirror.offline ? 'accent' : 'neutral'}>
        {mirror.offline ? t.offline : t.online}
      </Badge>{/if}
  {/snippet}
  {#snippet below()}
    {#if mirror}<p class="muted">{mirror.offline ? t.offlineHint : t.onlineHint}</p>{/if}
  {/snippet}
  {#snippet actions()}
    {#if mirror && login.may('environmentSettings.set')}
      {const { offline } = $derived(mirror)}
      {const verb = $derived(offline ? t.goOnline : t.goOffline)}
      <ConfirmButton
        {verb}
        title={verb}
        kind="primary"
        effect={offline ? t.goOnlineEffect : t.goOfflineEffect}
        act={() => change(() => setOffline(!offline), offline ? t.nowOnline : t.nowOffline)}
      />
    {/if}
  {/snippet}
</PageHead>
<Tabs label={pages.mirror} {tabs} {current} {select}>
  {#if !mirror}<Loading problem={reading.problem} />
  {:else if current === 'misses'}<Misses misses={mirror.misses} {change} />
  {:else if current === 'imports'}<Imports imports={mirror.imports} {change} />
  {:else}{#key version}<Content />{/key}{/if}
</Tabs>
