<script lang="ts">
  import type { Experiment, MetricSeries } from '../../../contract/api/objects.ts'
  import { describeJob } from '../../../contract/tracking/job.ts'
  import { taskName } from '../../../contract/workload/tasks.ts'
  import { href, projectHref } from '../../app/routes.ts'
  import { t } from '../../messages/experiments.ts'
  import { t as summary } from '../../messages/job-summary.ts'
  import { kindTitles } from '../../kinds/index.ts'
  import { short } from '../../ui/format.ts'
  import JobSummary from './JobSummary.svelte'

  /** Summarizes the first failed task of an experiment, or else its first task. */
  const { experiment, series }: { experiment: Experiment; series: readonly MetricSeries[] } = $props()
  const { tasks, spec, owner } = $derived(experiment)
  const task = $derived(tasks.find(({ state }) => state === 'Failed') ?? tasks[0])
</script>

{#snippet project()}
  <a href={projectHref(spec.project?.includes('/') ? spec.project : `${owner}/${spec.project}`)}>
    {spec.project}
  </a>
{/snippet}

{#snippet code()}
  {const { url, ref, sha256 } = $derived(spec.code!)}
  <code>{ref ? `${url}#${ref}` : url}</code>
  {#if sha256}<div>{summary.digest} <code title={sha256}>{short(sha256)}</code></div>{/if}
{/snippet}
{#snippet after()}
  {#each new Set(spec.after) as id (id)}<div><a href={href('experiment', { id })}>{id}</a></div>{/each}
{/snippet}
{#snippet storages()}
  {#each spec.storages ?? [] as { storage } (storage)}<div>
      <a href={href('storages')}>{storage}</a>
    </div>{/each}
{/snippet}

{#if task}
  <JobSummary
    job={describeJob(experiment, task)}
    {series}
    facts={[
      ...(spec.project ? [{ name: t.project, value: project }] : []),
      ...(tasks.length > 1 ? [{ name: t.task, value: taskName(task) }] : []),
      ...(spec.after ? [{ name: t.dependencies, value: after }] : []),
      ...(spec.storages ? [{ name: kindTitles.storages, value: storages }] : []),
      ...(spec.code?.url ? [{ name: summary.code, value: code }] : []),
    ]}
  />
{/if}
