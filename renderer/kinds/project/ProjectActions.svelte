<script lang="ts">
  import type { Project } from '../../../contract/kinds/project.ts'
  import { isDefaultProject } from '../../../contract/kinds/project-jobs.ts'
  import { getConsole } from '../../app/context.ts'
  import { t as offers } from '../../messages/handover.ts'
  import { t } from '../../messages/projects.ts'
  import HandoverDialog from '../../pages/users/HandoverDialog.svelte'
  import Button from '../../ui/Button.svelte'
  import ProjectJobs from './ProjectJobs.svelte'

  /** The buttons that list a project's jobs, and that make, accept or cancel its offer. */
  const { project, refresh }: { project: Project; refresh: () => void } = $props()
  const { api, login, notices } = getConsole()
  let opened = $state<'jobs' | 'make' | 'accept'>()
  const isReceiver = $derived(!!project.offered_to && project.offered_to === login.actor?.name)
  const isOwner = $derived(
    login.owns(project) && login.may('projects.offer', { ...project, belongsToTeam: true }),
  )

  function close() {
    opened = undefined
    refresh()
  }
  const cancel = () =>
    api
      .call('projects.cancel_offer', { params: { project: project.id } })
      .then(refresh, (error: unknown) => notices.bad(offers.cancelFailed, error))
</script>

<Button onclick={() => (opened = 'jobs')}>{t.jobs}</Button>
{#if isReceiver}
  <Button kind="primary" onclick={() => (opened = 'accept')}>{offers.review}</Button>
  <Button onclick={() => void cancel()}>{offers.decline}</Button>
{:else if isOwner && project.offered_to}<Button onclick={() => void cancel()}>{offers.withdraw}</Button>
{:else if isOwner}<Button onclick={() => (opened = 'make')}>{offers.offer}</Button>{/if}
{#if opened === 'jobs'}<ProjectJobs project={project.id} {close} />
{:else if opened}
  <HandoverDialog
    kind="project"
    ref={project.id}
    offer={opened}
    usualJobs={isDefaultProject(project) ? 'none' : 'masked'}
    {close}
  />
{/if}
