<script lang="ts">
  import { onMount } from 'svelte'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import PageHead from '../../ui/PageHead.svelte'
  import Tabs from '../../ui/Tabs.svelte'
  import Teams from './Teams.svelte'
  import Tokens from './Tokens.svelte'
  import Users from './Users.svelte'

  const { login, router } = getConsole()
  const tabs = [
    { key: 'users', title: t.users },
    { key: 'teams', title: t.teams },
    { key: 'tokens', title: t.yourTokens },
  ] as const
  const current = $derived(tabs.find(({ key }) => key === router.query('tab'))?.key ?? 'users')
  const panels = { users: Users, teams: Teams, tokens: Tokens }
  const Panel = $derived(panels[current])

  onMount(() => void login.readMe())
</script>

<PageHead title={t.users} />
<Tabs
  label={t.tabs}
  {tabs}
  {current}
  panel="users-panel"
  select={(key) => router.turnTo({ tab: key === 'users' ? undefined : key })}
/>
<div id="users-panel" role="tabpanel" aria-label={tabs.find(({ key }) => key === current)?.title}>
  <Panel me={login.me} />
</div>
