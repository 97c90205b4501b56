<script lang="ts">
  import './sidebar.css'
  import Search from '@lucide/svelte/icons/search'
  import { t } from '../messages/app.ts'
  import { t as palette } from '../messages/palette.ts'
  import { getConsole } from './context.ts'
  import Logo from './Logo.svelte'
  import Navigation from './Navigation.svelte'
  import Bell from './notices/Bell.svelte'
  import { href } from './routes.ts'
  import AccountMenu from './AccountMenu.svelte'

  const { openPalette }: { openPalette: () => void } = $props()
  const { login } = getConsole()

  const shortcut = 'Ctrl+K'
  const cluster = $derived(login.version?.cluster.name ?? '')
</script>

<header class="sidebar">
  <a class="brand" href={href('overview')} aria-label={t.home(cluster)}>
    <Logo size={26} />
    <span><b>Submarine</b> <small>{cluster}</small></span>
  </a>
  <div class="tools">
    <button class="find" type="button" onclick={openPalette} aria-label="{palette.search} {shortcut}">
      <Search size={14} /><span>{palette.search}</span> <kbd>{shortcut}</kbd>
    </button>
    <Bell />
  </div>
  <Navigation />
  <div class="foot"><AccountMenu /></div>
</header>
