<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { pages } from '../../messages/app.ts'
  import { t } from '../../messages/images.ts'
  import TabbedPage from '../../ui/TabbedPage.svelte'
  import CleanUp from './CleanUp.svelte'
  import ImageTable from './ImageTable.svelte'
  import Registries from './Registries.svelte'

  const { login } = getConsole()
  const tabs = $derived([
    { key: 'images', title: t.images, panel: ImageTable },
    { key: 'registries', title: t.registries, panel: Registries },
    { key: 'cleanup', title: t.cleanUp, panel: CleanUp, hidden: !login.may('config.set') },
  ])
</script>

<TabbedPage title={pages.images} {tabs} />
