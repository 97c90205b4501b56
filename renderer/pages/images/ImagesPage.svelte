<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/images.ts'
  import PageHead from '../../ui/PageHead.svelte'
  import Tabs from '../../ui/Tabs.svelte'
  import CleanUp from './CleanUp.svelte'
  import ImageTable from './ImageTable.svelte'
  import Registries from './Registries.svelte'

  const { router, login } = getConsole()
  const all = [
    { key: 'images', title: t.images },
    { key: 'registries', title: t.registries },
    { key: 'cleanup', title: t.cleanUp },
  ] as const
  const tabs = $derived(all.filter(({ key }) => key !== 'cleanup' || login.may('imagePolicy.set')))
  const current = $derived(tabs.find(({ key }) => key === router.query('tab'))?.key ?? 'images')
  const panels = { images: ImageTable, registries: Registries, cleanup: CleanUp }
  const Panel = $derived(panels[current])
</script>

<PageHead title={t.images} />
<Tabs
  label={t.tabs}
  {tabs}
  {current}
  panel="images-panel"
  select={(key) => router.turnTo({ tab: key === 'images' ? undefined : key })}
/>
<div id="images-panel" role="tabpanel" aria-label={tabs.find(({ key }) => key === current)?.title}>
  <Panel />
</div>
