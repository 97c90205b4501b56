<script lang="ts">
  import './sidebar.css'
  import Contrast from '@lucide/svelte/icons/contrast'
  import LogOut from '@lucide/svelte/icons/log-out'
  import Monitor from '@lucide/svelte/icons/monitor'
  import Moon from '@lucide/svelte/icons/moon'
  import Search from '@lucide/svelte/icons/search'
  import Sun from '@lucide/svelte/icons/sun'
  import { looks, t } from '../messages/app.ts'
  import { t as palette } from '../messages/palette.ts'
  import { words } from '../messages/words.ts'
  import { choices } from '../state/choices.ts'
  import Button from '../ui/Button.svelte'
  import Choice from '../ui/Choice.svelte'
  import { getConsole } from './context.ts'
  import LanguageChoice from './LanguageChoice.svelte'
  import Logo from './Logo.svelte'
  import Navigation from './Navigation.svelte'
  import Bell from './notices/Bell.svelte'
  import { href } from './routes.ts'

  const { openPalette }: { openPalette: () => void } = $props()
  const { login, router, preferences } = getConsole()
  const icons = { system: Monitor, light: Sun, dark: Moon, contrast: Contrast }
  const themes = choices.theme.map((key) => ({ key, title: looks[key], icon: icons[key] }))

  let bar: HTMLElement
  // In a narrow window, the navigation scrolls horizontally. Keep the current entry visible.
  $effect(() => {
    if (router.place)
      bar.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'nearest' })
  })
</script>

<header class="sidebar" bind:this={bar}>
  <a class="brand" href={href('overview')} aria-label={t.home}>
    <Logo size={26} />
    <span><b>Submarine</b><small>{login.version?.cluster.name ?? ''}</small></span>
  </a>
  <div class="tools">
    <button class="find" type="button" onclick={openPalette} aria-label={palette.open}>
      <Search size={14} /><span>{palette.search}</span><kbd>Ctrl+K</kbd>
    </button>
    <Bell />
  </div>
  <Navigation />
  <div class="foot">
    <div class="look">
      <Choice
        compact
        label={t.theme}
        options={themes}
        current={preferences.chosen.theme}
        select={(theme) => preferences.choose('theme', theme)}
      />
      <LanguageChoice />
    </div>
    <div class="person">
      <span title={t.loggedInAs(login.user)}>{login.user}</span>
      <Button small kind="quiet" icon={LogOut} label={words.logOut} onclick={() => void login.logOut()} />
    </div>
  </div>
</header>
