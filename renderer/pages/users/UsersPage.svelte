<script lang="ts">
  import { onMount } from 'svelte'
  import { getConsole } from '../../app/context.ts'
  import { pages } from '../../messages/app.ts'
  import { t } from '../../messages/users.ts'
  import TabbedPage from '../../ui/TabbedPage.svelte'
  import Teams from './Teams.svelte'
  import Tokens from './Tokens.svelte'
  import Users from './Users.svelte'

  const { login } = getConsole()
  onMount(() => void login.readMe())
  const tabs = [
    { key: 'users', title: t.users, panel: Users },
    { key: 'teams', title: t.teams, panel: Teams },
    { key: 'tokens', title: t.yourTokens, panel: Tokens },
  ]
</script>

<TabbedPage title={pages.users} {tabs} />
