<script module lang="ts">
  /** The last task shown for each experiment. Its output stays readable after the task ends and the user switches tabs. */
  const lastShown = new Map<string, string>()
</script>

<script lang="ts">
  import SquareTerminal from '@lucide/svelte/icons/square-terminal'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { taskName } from '../../../contract/workload/tasks.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/terminal.ts'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'

  const { experiment }: { experiment: Experiment } = $props()
  const { login } = getConsole()
  const running = $derived(experiment.tasks.filter(({ state }) => state === 'Running'))
  let chosen = $state('')
  const task = $derived(
    running.find(({ id }) => id === chosen) ??
      experiment.tasks.find(({ id }) => id === lastShown.get(experiment.id)) ??
      running[0],
  )
  $effect(() => {
    if (task) lastShown.set(experiment.id, task.id)
  })
  const loading = import('./TerminalPane.svelte')
</script>

{#if !task}
  <EmptyState icon={SquareTerminal} title={t.noRunningTasks}>{t.onlyWhileRunning}</EmptyState>
{:else if task.runtime === 'process'}
  <EmptyState icon={SquareTerminal} title={t.noContainer}>{t.noContainerHint}</EmptyState>
{:else}
  <div class="tab fills-page">
    {#if running.length > 1}
      <select aria-label={t.task} bind:value={() => task.id, (id) => (chosen = id)}>
        {#each running as one (one.id)}<option value={one.id}>{taskName(one)}</option>{/each}
      </select>
    {/if}
    {#await loading}
      <Loading />
    {:then { default: TerminalPane }}
      {#key `${task.id} ${task.attempt}`}
        <TerminalPane
          place={{
            user: login.user ?? '',
            experiment: experiment.id,
            task: task.id,
            attempt: task.attempt,
          }}
          name={taskName(task)}
        />
      {/key}
    {:catch error}<ProblemView problem={problemFrom(error)} />{/await}
  </div>
{/if}

<style>
  .tab {
    display: flex;
    flex-direction: column;
    gap: 0.625rem;
  }
  select {
    align-self: start;
  }
</style>
