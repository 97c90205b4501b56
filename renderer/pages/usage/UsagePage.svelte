<script lang="ts">
  import { pages } from '../../messages/app.ts'
  import { t } from '../../messages/queue.ts'
  import { t as storage } from '../../messages/storage.ts'
  import TabbedPage from '../../ui/TabbedPage.svelte'
  import Disks from './Disks.svelte'
  import Storage from './Storage.svelte'
  import Usage from './Usage.svelte'

  const tabs = [
    { key: 'compute', title: t.usageTab, panel: Usage },
    { key: 'storage', title: storage.storage, panel: Storage },
    { key: 'disks', title: storage.disks, panel: Disks },
  ]
</script>

<TabbedPage title={pages.usage} {tabs} />
