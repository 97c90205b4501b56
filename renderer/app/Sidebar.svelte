<script lang="ts">
  import './sidebar.css'
  import type { Component } from 'svelte'
  import Activity from '@lucide/svelte/icons/activity'
  import Contrast from '@lucide/svelte/icons/contrast'
  import FlaskConical from '@lucide/svelte/icons/flask-conical'
  import Gauge from '@lucide/svelte/icons/gauge'
  import Hourglass from '@lucide/svelte/icons/hourglass'
  import LogOut from '@lucide/svelte/icons/log-out'
  import Monitor from '@lucide/svelte/icons/monitor'
  import Moon from '@lucide/svelte/icons/moon'
  import Package from '@lucide/svelte/icons/package'
  import Search from '@lucide/svelte/icons/search'
  import Server from '@lucide/svelte/icons/server'
  import Settings from '@lucide/svelte/icons/settings'
  import ShieldCheck from '@lucide/svelte/icons/shield-check'
  import Sun from '@lucide/svelte/icons/sun'
  import Users from '@lucide/svelte/icons/users'
  import { isFinal } from '../../contract/workload/states.ts'
  import { kindPageNames, kindPages } from '../kinds/index.ts'
  import { looks, pages, t } from '../messages/app.ts'
  import { t as palette } from '../messages/palette.ts'
  import { words } from '../messages/words.ts'
  import { choices } from '../state/choices.ts'
  import Button from '../ui/Button.svelte'
  import Choice from '../ui/Choice.svelte'
  import { getConsole } from './context.ts'
  import LanguageChoice from './LanguageChoice.svelte'
  import Logo from './Logo.svelte'
  import Bell from './notices/Bell.svelte'
  import { href, type PageName } from './routes.ts'

  const { openPalette }: { openPalette: () => void } = $props()
  const { cluster, login, router, preferences } = getConsole()
  const open = $derived(cluster.experiments.filter((experiment) => !isFinal(experiment.state)).length)

  interface Entry {
    title: string
    at: string
    icon: Component<{ size?: number; strokeWidth?: number }>
    covers: readonly PageName[]
    count?: number
  }
  const kindIcons = import.meta.glob<Entry['icon']>('../kinds/*/icon.ts', { eager: true, import: 'icon' })
  const entries = $derived<Entry[]>([
    { title: pages.overview, at: href('overview'), icon: Gauge, covers: ['overview'] },
    {
      title: pages.experiments,
      at: href('experiments'),
      icon: FlaskConical,
      covers: ['experiments', 'experiment', 'newExperiment', 'compare'],
      count: open,
    },
    { title: pages.nodes, at: href('nodes'), icon: Server, covers: ['nodes', 'node', 'addHosts'] },
    { title: pages.queue, at: href('queue'), icon: Hourglass, covers: ['queue'] },
    { title: pages.images, at: href('images'), icon: Package, covers: ['images'] },
    ...kindPageNames.map((page) => ({
      title: pages[page],
      at: href(page),
      icon: kindIcons[`../kinds/${kindPages[page]}/icon.ts`] ?? Package,
      covers: [page],
    })),
    { title: pages.users, at: href('users'), icon: Users, covers: ['users'] },
    { title: pages.security, at: href('security'), icon: ShieldCheck, covers: ['security'] },
    { title: pages.events, at: href('events'), icon: Activity, covers: ['events'] },
    { title: pages.settings, at: href('settings'), icon: Settings, covers: ['settings', 'about'] },
  ])
  const icons = { system: Monitor, light: Sun, dark: Moon, contrast: Contrast }
  const themes = choices.theme.map((key) => ({ key, title: looks[key], icon: icons[key] }))

  let bar: HTMLElement
  // In a small window the entries are a row that is wider than it: the present page's is always in sight.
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
  <nav aria-label={t.main}>
    {#each entries as { title, at, icon: Icon, covers, count } (at)}
      <a href={at} aria-current={router.place && covers.includes(router.place.page) ? 'page' : undefined}>
        <Icon size={16} strokeWidth={1.85} />
        <span>{title}</span>
        {#if count}<span class="count number" aria-label={t.active(count)}>{count}</span>{/if}
      </a>
    {/each}
  </nav>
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
