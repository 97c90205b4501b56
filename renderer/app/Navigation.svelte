<script lang="ts">
  import Box from '@lucide/svelte/icons/box'
  import ChartLine from '@lucide/svelte/icons/chart-line'
  import Database from '@lucide/svelte/icons/database'
  import FlaskConical from '@lucide/svelte/icons/flask-conical'
  import Gauge from '@lucide/svelte/icons/gauge'
  import Gpu from '@lucide/svelte/icons/gpu'
  import NotebookPen from '@lucide/svelte/icons/notebook-pen'
  import Server from '@lucide/svelte/icons/server'
  import Settings from '@lucide/svelte/icons/settings'
  import Users from '@lucide/svelte/icons/users'
  import { isFinal } from '../../contract/workload/states.ts'
  import { sectionTitles, t } from '../messages/app.ts'
  import { getConsole } from './context.ts'
  import { href } from './routes.ts'
  import { adminSections, sectionOf, sections } from './sections.ts'

  const { cluster, login, router } = getConsole()
  const icons = {
    overview: Gauge,
    experiments: FlaskConical,
    results: ChartLine,
    notebooks: NotebookPen,
    data: Database,
    models: Box,
    gpus: Gpu,
    nodes: Server,
    users: Users,
    settings: Settings,
  }
  const entries = $derived(
    (Object.keys(icons) as (keyof typeof icons)[]).filter(
      (one) => login.isAdmin || !adminSections.includes(one),
    ),
  )
  const current = $derived(router.query('runs') ? 'results' : sectionOf(router.place?.page))
  const active = $derived(
    cluster.experiments.filter(({ parent, state }) => !parent && !isFinal(state)).length,
  )
</script>

<nav aria-label={t.main}>
  {#each entries as section (section)}
    {const Icon = $derived(icons[section])}
    <a
      href={href(sections[section][0])}
      class={{ first: section === adminSections[0] }}
      aria-current={section === current ? 'page' : undefined}
    >
      <Icon size={16} strokeWidth={1.85} />
      <span>{sectionTitles[section]}</span>
      {#if section === 'experiments' && active}<span class="count number" aria-label={t.active(active)}>
          {active}
        </span>{/if}
    </a>
  {/each}
</nav>
