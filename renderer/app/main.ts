import '@fontsource-variable/inter/wght.css'
import '@fontsource-variable/jetbrains-mono/wght.css'
import '../theme/fonts.css'
import '../theme/tokens.css'
import '../theme/base.css'
import { mount } from 'svelte'
import { language } from '../messages/language.ts'
import { loadClusterMessages } from '../messages/localized.ts'
import App from './App.svelte'

const target = document.getElementById('app') as HTMLElement
void window.desktop?.['menu.language']({ language })

// These desktop pages work without a cluster: one connects to a cluster, and the other creates one.
if (location.pathname === '/connect')
  void import('../pages/connect/Connect.svelte').then((page) => mount(page.default, { target }))
else if (location.pathname === '/create')
  void import('../pages/hosts/CreateCluster.svelte').then((page) => mount(page.default, { target }))
// Without the templates, the console still works and shows the cluster's messages in English.
else void loadClusterMessages().finally(() => mount(App, { target }))
