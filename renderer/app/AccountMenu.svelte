<script lang="ts">
  import CircleUser from '@lucide/svelte/icons/circle-user'
  import Contrast from '@lucide/svelte/icons/contrast'
  import Monitor from '@lucide/svelte/icons/monitor'
  import Moon from '@lucide/svelte/icons/moon'
  import Sun from '@lucide/svelte/icons/sun'
  import { looks, pages, t } from '../messages/app.ts'
  import { words } from '../messages/words.ts'
  import { choices } from '../state/choices.ts'
  import Button from '../ui/Button.svelte'
  import Choice from '../ui/Choice.svelte'
  import Menu from '../ui/Menu.svelte'
  import { getConsole } from './context.ts'
  import LanguageChoice from './LanguageChoice.svelte'
  import { href } from './routes.ts'
  import { sections } from './sections.ts'

  const { login, notices, preferences } = getConsole()
  const icons = { system: Monitor, light: Sun, dark: Moon, contrast: Contrast }
  const themes = choices.theme.map((key) => ({ key, title: looks[key], icon: icons[key] }))
</script>

<Menu title={login.user ?? ''} label={t.loggedInAs(login.user)} icon={CircleUser}>
  {#each [...sections.account, 'docs' as const] as page (page)}
    <Button kind="quiet" href={href(page)}>{pages[page]}</Button>
  {/each}
  <div>
    <Choice
      compact
      label={t.theme}
      options={themes}
      current={preferences.chosen.theme}
      select={(theme) => preferences.choose('theme', theme)}
    />
    <LanguageChoice />
  </div>
  <Button
    kind="quiet"
    onclick={() => void login.logOut().catch((error: unknown) => notices.bad(words.notLoggedOut, error))}
  >
    {words.logOut}
  </Button>
</Menu>

<style>
  div {
    display: grid;
    gap: 0.375rem;
    justify-items: start;
    margin-block: 0.25rem;
    padding: 0.5rem;
    border-block: 1px solid var(--line);
  }
</style>
