<script lang="ts">
  import type { Project } from '../../../contract/kinds/project.ts'
  import { defaultProject } from '../../../contract/kinds/project-jobs.ts'
  import { getConsole } from '../../app/context.ts'
  import { projectHref } from '../../app/routes.ts'
  import { t } from '../../messages/projects.ts'
  import ProblemView from '../../ui/ProblemView.svelte'

  /** Opens the project that MLflow's link names by a number, or wandb's by an entity and a title. */
  const { projects }: { projects: readonly Project[] } = $props()
  const { login, router } = getConsole()
  const [number, entity, title] = $derived(['number', 'entity', 'title'].map((name) => router.query(name)))
  const isLinked = (one: Project) => {
    if (number === '0' || title === 'uncategorized') return one.id === `${login.user}/${defaultProject}`
    if (number) return String(one.number) === number
    return (
      [title, `${entity}/${title}`].includes(one.title ?? one.name) &&
      [one.owner, one.team].includes(entity ?? '')
    )
  }
  const found = $derived(projects.find(isLinked))
  $effect(() => found && router.go(projectHref(found.id), true))
</script>

{#if !found}<ProblemView
    problem={{ message: t.notFound(number || `${entity}/${title}`), hint: t.notFoundHint }}
  />{/if}
