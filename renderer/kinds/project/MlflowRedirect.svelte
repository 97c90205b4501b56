<script lang="ts">
  import { defaultProject, type Project } from '../../../contract/kinds/project.ts'
  import { getConsole } from '../../app/context.ts'
  import { projectHref } from '../../app/routes.ts'
  import { t } from '../../messages/projects.ts'
  import ProblemView from '../../ui/ProblemView.svelte'

  /** Opens the project that MLflow knows by `number`. Its experiment 0 is the user's default project. */
  const { projects, number }: { projects: readonly Project[]; number: string } = $props()
  const { login, router } = getConsole()
  const found = $derived(
    projects.find((one) =>
      number === '0' ? one.id === `${login.user}/${defaultProject}` : String(one.number) === number,
    ),
  )
  $effect(() => found && router.go(projectHref(found.id), true))
</script>

{#if !found}<ProblemView problem={{ message: t.notFound(number), hint: t.notFoundHint }} />{/if}
