<script lang="ts">
  import ChevronLeft from '@lucide/svelte/icons/chevron-left'
  import ChevronRight from '@lucide/svelte/icons/chevron-right'
  import Columns from '@lucide/svelte/icons/columns-3'
  import type { Experiment, Task } from '../../../contract/api/objects.ts'
  import { taskName } from '../../../contract/workload/tasks.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/experiments.ts'
  import Button from '../../ui/Button.svelte'
  import LogFilter from './LogFilter.svelte'
  import TaskLog from './TaskLog.svelte'
  import { t as steps } from '../../messages/steps.ts'
  import BuildLog from './BuildLog.svelte'

  const { experiment }: { experiment: Experiment } = $props()
  const { router } = getConsole()
  // The selection is in the URL, so that it can be shared and survives navigation.
  const chosen = $derived(experiment.tasks.find(({ id }) => id === router.query('task')))
  const build = $derived(/^bld-/.test(router.query('build')) && router.query('build'))
  const task = $derived(chosen?.id ?? '')
  const attempts = $derived((experiment.tasks.length === 1 ? experiment.tasks[0] : chosen)?.attempt ?? 0)
  const attempt = $derived.by(() => {
    const number = Number(router.query('attempt'))
    return Number.isInteger(number) && number > 0 && number <= attempts ? number : undefined
  })

  /** The maximum number of logs side by side. More would be too narrow to read. */
  const most = 6
  const beside = $derived(experiment.tasks.length > 1 && router.query('beside') !== '')
  let first = $state(0)
  const shown = $derived(experiment.tasks.slice(first, first + most))
  const titleOf = (one: Task) =>
    one.rank === undefined ? taskName(one) : t.rankOfTask(one.rank, taskName(one))
</script>

{#if build}
  <div class="log fills-page">
    <div class="toolbar">
      <b>{steps.buildLog}</b><Button small onclick={() => router.turnTo({ build: undefined })}>
        {steps.taskLog}
      </Button>
    </div>
    <BuildLog id={build} />
  </div>
{:else}
  <div class="log fills-page">
    <div class="toolbar">
      {#if experiment.tasks.length > 1}
        <select
          aria-label={t.task}
          bind:value={() => task, (id) => router.turnTo({ task: id, attempt: undefined })}
          disabled={beside}
        >
          <option value="">{t.allTasks}</option>
          {#each experiment.tasks as one (one.id)}<option value={one.id}>{titleOf(one)}</option>{/each}
        </select>
        <Button
          icon={Columns}
          pressed={beside}
          onclick={() => router.turnTo({ beside: beside ? undefined : 'yes' })}
        >
          {t.sideBySide}
        </Button>
      {/if}
      {#if beside && experiment.tasks.length > most}
        <Button
          kind="quiet"
          icon={ChevronLeft}
          label={t.tasksBefore}
          disabled={first === 0}
          onclick={() => (first -= most)}
        />
        <span class="number" role="status">
          {t.tasksShown(first + 1, first + shown.length, experiment.tasks.length)}
        </span>
        <Button
          kind="quiet"
          icon={ChevronRight}
          label={t.tasksAfter}
          disabled={first + most >= experiment.tasks.length}
          onclick={() => (first += most)}
        />
      {/if}
      {#if attempts > 1 && !beside}
        <select
          aria-label={t.attemptWord}
          bind:value={() => String(attempt ?? ''), (number) => router.turnTo({ attempt: number })}
        >
          <option value="">{t.newestAttempt}</option>
          {#each { length: attempts }, at}<option value={String(at + 1)}>{t.attempt(at + 1)}</option>{/each}
        </select>
      {/if}
      <LogFilter />
    </div>
    {#if beside}
      <div class="columns">
        {#each shown as one (one.id)}
          <section aria-label={titleOf(one)}>
            <h3>{titleOf(one)}</h3>
            <TaskLog {experiment} task={one.id} attempt={undefined} />
          </section>
        {/each}
      </div>
    {:else}
      <TaskLog
        {experiment}
        {task}
        {attempt}
        search={router.query('find')}
        searched={(find) => router.setQuery({ find })}
      />
    {/if}
  </div>
{/if}

<style>
  .log {
    display: flex;
    flex-direction: column;
    gap: 0.625rem;
  }
  .log :global(.view) {
    flex: 1;
  }
  .columns {
    display: flex;
    flex: 1;
    gap: 0.625rem;
    min-height: 0;
    overflow-x: auto;
  }
  section {
    display: flex;
    flex: 1 0 24rem;
    flex-direction: column;
    gap: 0.25rem;
    min-width: 0;
  }
  h3 {
    font-size: var(--size-m);
    font-weight: 550;
  }
</style>
