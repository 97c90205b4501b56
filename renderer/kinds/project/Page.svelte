<script lang="ts">
  import type { Project } from '../../../contract/kinds/project.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/projects.ts'
  import ProjectRuns from '../../pages/runs/ProjectRuns.svelte'
  import { timeOf } from '../../pages/runs/subjects.ts'
  import Badge from '../../ui/Badge.svelte'
  import { unknown } from '../../ui/format.ts'
  import PageHead from '../../ui/PageHead.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import Time from '../../ui/Time.svelte'
  import { kindTitles } from '../index.ts'
  import ResourcePage from '../ResourcePage.svelte'
  import { icon } from './icon.ts'
  import LinkRedirect from './LinkRedirect.svelte'
  import ProjectActions from './ProjectActions.svelte'
  import ProjectDialog from './ProjectDialog.svelte'

  const { api, login, router } = getConsole()
  const counts = new Reading(
    async () => new Map((await api.call('runs.counts', {})).items.map((one) => [one.project, one])),
  )
  $effect(() => (router.query('project') ? undefined : poll(counts, 5000)))
  const runsOf = ({ id }: Project) => counts.value?.get(id)?.runs ?? 0
  const lastRunOf = ({ id }: Project) => counts.value?.get(id)?.last_start_time ?? null
  const columns = [
    { key: 'runs', title: t.runs, cell: runs, by: runsOf, end: true },
    { key: 'last', title: t.lastRun, cell: lastRun, by: lastRunOf },
  ]
</script>

{#snippet badges(project: Project)}{#if project.archived}<Badge>
      {t.archived}
    </Badge>{/if}{#if project.offered_to}<Badge>{t.offeredTo(project.offered_to)}</Badge>{/if}{/snippet}
{#snippet runs(project: Project)}{@render badges(project)}
  {counts.value ? runsOf(project) : unknown}{/snippet}
{#snippet lastRun(project: Project)}<Time at={timeOf(lastRunOf(project))} relative />{/snippet}

<ResourcePage kind="project" {icon} texts={t} {columns} live>
  {#snippet children(projects)}{#if router.query('number') || router.query('title')}<LinkRedirect
        {projects}
      />{/if}{/snippet}
  {#snippet form(project, close)}<ProjectDialog {project} {close} />{/snippet}
  {#snippet detail(project, buttons, refresh)}
    {#snippet actions()}<ProjectActions {project} {refresh} />{@render buttons()}{/snippet}
    <PageHead title={project.id} parent={{ title: kindTitles.projects, href: href('projects') }} {actions}>
      {#snippet beside()}{#if project.title}<Badge>{project.title}</Badge>{/if}{@render badges(
          project,
        )}{/snippet}
      {#snippet below()}{#if project.description}<p class="plain-text">
            {project.description}
          </p>{/if}{/snippet}
    </PageHead>
    <ProjectRuns
      project={project.id}
      mlflowName={login.owns(project) ? (project.title ?? project.name) : project.id}
    />
  {/snippet}
</ResourcePage>
