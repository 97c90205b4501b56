<script lang="ts">
  import type { Experiment, MetricSeries } from '../../../contract/api/objects.ts'
  import { describeJob } from '../../../contract/tracking/job.ts'
  import { taskName } from '../../../contract/workload/tasks.ts'
  import { projectHref } from '../../app/routes.ts'
  import { t } from '../../messages/experiments.ts'
  import JobSummary from './JobSummary.svelte'

  /** Summarizes the first failed task of an experiment, or else its first task. */
  const { experiment, series }: { experiment: Experiment; series: readonly MetricSeries[] } = $props()
  const { tasks, spec, owner } = $derived(experiment)
  const task = $derived(tasks.find(({ state }) => state === 'Failed') ?? tasks[0])
</script>

{#snippet project()}
  <a href={projectHref(spec.project?.includes('/') ? spec.project : `${owner}/${spec.project}`)}
    >{spec.project}</a
  >
{/snippet}

{#if task}
  <JobSummary
    job={describeJob(experiment, task)}
    {series}
    facts={[
      ...(spec.project ? [{ name: t.project, value: project }] : []),
      ...(tasks.length > 1 ? [{ name: t.task, value: taskName(task) }] : []),
    ]}
  />
{/if}
