<script lang="ts">
  import type { Component } from 'svelte'
  import Activity from '@lucide/svelte/icons/activity'
  import Archive from '@lucide/svelte/icons/archive'
  import BookOpen from '@lucide/svelte/icons/book-open'
  import ChartGantt from '@lucide/svelte/icons/chart-gantt'
  import ChartPie from '@lucide/svelte/icons/chart-pie'
  import ChevronRight from '@lucide/svelte/icons/chevron-right'
  import FlaskConical from '@lucide/svelte/icons/flask-conical'
  import Gauge from '@lucide/svelte/icons/gauge'
  import Hourglass from '@lucide/svelte/icons/hourglass'
  import Package from '@lucide/svelte/icons/package'
  import Server from '@lucide/svelte/icons/server'
  import Settings from '@lucide/svelte/icons/settings'
  import ShieldCheck from '@lucide/svelte/icons/shield-check'
  import Trash2 from '@lucide/svelte/icons/trash-2'
  import Users from '@lucide/svelte/icons/users'
  import { isFinal } from '../../contract/workload/states.ts'
  import { kindPageNames, kindPages } from '../kinds/index.ts'
  import { pages, sections, t } from '../messages/app.ts'
  import { getConsole } from './context.ts'
  import { href, type PageName, type PlainPage } from './routes.ts'

  const { cluster, login, router } = getConsole()
  const active = $derived(
    cluster.experiments.filter(({ parent, state }) => !parent && !isFinal(state)).length,
  )

  type Icon = Component<{ size?: number; strokeWidth?: number }>
  const kindIcons = import.meta.glob<Icon>('../kinds/*/icon.ts', { eager: true, import: 'icon' })
  const { notebooks, projects, datasets, models, endpoints, computes, ...setup } = Object.fromEntries(
    kindPageNames.map((page) => [page, kindIcons[`../kinds/${kindPages[page]}/icon.ts`]]),
  )
  const groups = $derived([
    // In the order of a model's life.
    {
      title: sections.work,
      icons: {
        overview: Gauge,
        datasets,
        notebooks,
        experiments: FlaskConical,
        projects,
        models,
        endpoints,
        trash: Trash2,
      },
    },
    { title: sections.setup, icons: setup },
    {
      title: sections.cluster,
      icons: {
        nodes: Server,
        queue: Hourglass,
        timeline: ChartGantt,
        usage: ChartPie,
        images: Package,
        mirror: Archive,
        computes,
        events: Activity,
      },
    },
    // Members find their tokens, teams and preferences on these pages.
    {
      title: login.isAdmin ? sections.admin : sections.account,
      icons: { users: Users, security: ShieldCheck, settings: Settings, docs: BookOpen },
    },
  ])
  const entries = (icons: object) => Object.entries(icons) as [PlainPage, Icon][]
  /** The entry to highlight for each page that has none of its own. */
  const parents: Partial<Record<PageName, PlainPage>> = $derived({
    experiment: 'experiments',
    newExperiment: 'experiments',
    newPipeline: 'experiments',
    compare: router.query('runs') ? 'projects' : 'experiments',
    run: 'projects',
    node: 'nodes',
    addHosts: 'nodes',
    doctor: 'nodes',
    about: 'settings',
    doc: 'docs',
  })
  const current = $derived(router.place && (parents[router.place.page] ?? router.place.page))
  /** A first job needs none of the setup pages, so their group starts collapsed. */
  let showsSetup = $derived(!!current && current in setup)
</script>

<nav aria-label={t.main}>
  {#each groups as { title, icons }, index (index)}
    <div role="group" aria-label={title}>
      {#if icons === setup}
        <button type="button" aria-expanded={showsSetup} onclick={() => (showsSetup = !showsSetup)}>
          {title}<ChevronRight size={12} />
        </button>
      {:else}<p aria-hidden="true">{title}</p>{/if}
      {#each entries(icons) as [page, Icon] (page)}
        <a href={href(page)} aria-current={page === current ? 'page' : undefined}>
          <Icon size={16} strokeWidth={1.85} />
          <span>{pages[page]}</span>
          {#if page === 'experiments' && active}<span class="count number" aria-label={t.active(active)}
              >{active}</span
            >{/if}
        </a>
      {/each}
    </div>
  {/each}
</nav>
