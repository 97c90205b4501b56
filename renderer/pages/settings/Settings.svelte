<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { pages } from '../../messages/app.ts'
  import { t } from '../../messages/settings.ts'
  import TabbedPage from '../../ui/TabbedPage.svelte'
  import Config from './Config.svelte'
  import General from './General.svelte'
  import Recovery from './Recovery.svelte'
  import Versions from './Versions.svelte'

  const { login } = getConsole()
  const tabs = $derived([
    { key: 'general', title: t.general, panel: General },
    { key: 'config', title: t.config, panel: Config },
    { key: 'versions', title: t.versions, panel: Versions, hidden: !login.isAdmin },
    { key: 'recovery', title: t.recovery, panel: Recovery, hidden: !login.isAdmin },
  ])
</script>

<TabbedPage title={pages.settings} {tabs} />
