<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { pages } from '../../messages/app.ts'
  import { t } from '../../messages/security.ts'
  import Loading from '../../ui/Loading.svelte'
  import TabbedPage from '../../ui/TabbedPage.svelte'
  import AuditLog from './AuditLog.svelte'
  import Policy from './Policy.svelte'
  import Providers from './Providers.svelte'
  import Realms from './Realms.svelte'

  const { login } = getConsole()
  const tabs = $derived([
    { key: 'containers', title: t.containers, panel: Policy },
    { key: 'providers', title: t.providers, panel: Providers, hidden: !login.isAdmin },
    { key: 'kerberos', title: t.kerberos, panel: Realms },
    { key: 'audit', title: t.audit, panel: AuditLog, hidden: !login.isAdmin },
  ])
</script>

{#if login.me}<TabbedPage title={pages.security} {tabs} />{:else}<Loading />{/if}
