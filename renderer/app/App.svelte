<script lang="ts">
  import { untrack } from 'svelte'
  import { createApi, sameOrigin } from '../api/client.ts'
  import { inDesktop } from '../api/desktop.ts'
  import { downloads } from '../state/downloads.svelte.ts'
  import LoginPage from '../pages/login/LoginPage.svelte'
  import { Batches } from '../state/batches.svelte.ts'
  import { ClusterState } from '../state/cluster.svelte.ts'
  import { Notices } from '../state/notices.svelte.ts'
  import { Preferences } from '../state/preferences.svelte.ts'
  import { Login } from '../state/login.svelte.ts'
  import { Uploads } from '../state/uploads.svelte.ts'
  import Toasts from '../ui/Toasts.svelte'
  import { setConsole } from './context.ts'
  import { loadFonts } from './load-fonts.ts'
  import Splash from './Splash.svelte'
  import { Router } from './router.svelte.ts'
  import Shell from './Shell.svelte'

  const api = createApi({
    send: sameOrigin,
    onLoggedOut: () => login.ended(),
  })
  const login = new Login(api)
  const cluster = new ClusterState(api)
  const preferences = new Preferences()
  const notices = new Notices()
  const batches = new Batches()
  setConsole({
    api,
    login,
    cluster,
    preferences,
    notices,
    router: new Router(),
    uploads: new Uploads(),
    batches,
  })

  preferences.apply()
  void login.open()
  if (inDesktop()) void downloads.follow(notices)

  /** Maximum time to wait for cluster data before the first render, in ms. */
  const patience = 300
  let waited = $state(false)
  let fontsLoaded = $state(false)
  void loadFonts().then(() => (fontsLoaded = true))

  $effect(() => {
    if (login.status !== 'logged-in') return
    untrack(() => {
      cluster.start()
      notices.restore(login.user ?? '')
    })
    const timer = setTimeout(() => (waited = true), patience)
    return () => {
      clearTimeout(timer)
      waited = false
      cluster.stop()
      batches.end()
      notices.forget()
    }
  })
</script>

{#if login.status === 'logged-out' || login.status === 'must-change'}
  <LoginPage />
{:else if login.status === 'logged-in' && ((cluster.loaded && fontsLoaded) || waited)}
  <Shell />
{:else}
  <Splash problem={login.problem} />
{/if}
<Toasts {notices} />
