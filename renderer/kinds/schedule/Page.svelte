<script lang="ts">
  import { pauseRequest, type Schedule } from '../../../contract/kinds/schedule.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/schedules.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import Time from '../../ui/Time.svelte'
  import ResourcePage from '../ResourcePage.svelte'
  import { icon } from './icon.ts'
  import ScheduleDialog from './ScheduleDialog.svelte'
  import Status from '../../ui/Status.svelte'

  const { api, cluster, login, notices } = getConsole()
  const columns = $derived([
    { key: 'cron', title: t.cron, cell: times },
    { key: 'next', title: t.nextRun, cell: next, by: (one: Schedule) => one.next_run ?? '' },
    { key: 'runs', title: t.lastRuns, cell: runs },
  ])
  const toggle = (one: Schedule) =>
    api
      .call('schedules.put', pauseRequest(one, !one.paused))
      .catch((error: unknown) => notices.bad(t.notSaved(one.id), error))
</script>

{#snippet times({ cron, time_zone }: Schedule)}<code>{cron}</code><br />{time_zone}{/snippet}
{#snippet next(one: Schedule)}
  <p class="wraps">
    {#if one.paused}<Badge tone="neutral">{t.paused}</Badge>{:else}<Time at={one.next_run} />{/if}
  </p>
  {#if login.may('schedules.put')}<p class="wraps">
      <Button small onclick={() => void toggle(one)}>{one.paused ? t.resume : t.pause}</Button>
    </p>{/if}
{/snippet}
{#snippet runs({ last_runs }: Schedule)}
  {#each last_runs.slice(0, 3) as { due_at, outcome, experiment, error } (due_at)}
    <p class="wraps">
      {#if experiment}
        {const state = $derived(cluster.experiment(experiment)?.state)}
        <a href={href('experiment', { id: experiment })}>
          {#if state}<Status {state} />{:else}{t.submitted}{/if}
        </a>
      {:else}<Badge tone={error ? 'bad' : 'neutral'}>{t[outcome]}</Badge>{/if}
      <Time at={due_at} relative />
      {error}
    </p>
  {/each}
{/snippet}

<ResourcePage kind="schedule" {icon} texts={t} {columns} live>
  {#snippet form(schedule, close)}<ScheduleDialog {schedule} {close} />{/snippet}
</ResourcePage>
