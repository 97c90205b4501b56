<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { pages } from '../../messages/app.ts'
  import { policy, t } from '../../messages/security.ts'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import Tabs from '../../ui/Tabs.svelte'
  import AuditLog from './AuditLog.svelte'
  import Policy from './Policy.svelte'
  import Providers from './Providers.svelte'
  import Realms from './Realms.svelte'

  const { login, router } = getConsole()
  const admin = $derived(login.isAdmin)
  const all = [
    { key: 'containers', title: t.containers, forAll: true, panel: Policy },
    { key: 'providers', title: t.providers, forAll: false, panel: Providers },
    { key: 'kerberos', title: t.kerberos, forAll: true, panel: Realms },
    { key: 'audit', title: t.audit, forAll: false, panel: AuditLog },
  ] as const
  const tabs = $derived(all.filter(({ forAll }) => forAll || admin))
  const current = $derived(tabs.find(({ key }) => key === router.query('tab')) ?? all[0])
  const Panel = $derived(current.panel)
</script>

<PageHead title={pages.security} />
{#if login.me}
  <Tabs
    label={t.tabs}
    {tabs}
    current={current.key}
    panel="security-panel"
    select={(key) => router.turnTo({ tab: key === 'containers' ? undefined : key })}
  />
  <div id="security-panel" role="tabpanel" aria-label={current.title}><Panel {admin} /></div>
{:else}<Loading what={policy.loading} />{/if}
