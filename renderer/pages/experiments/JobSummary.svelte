<script lang="ts">
  import type { MetricSeries } from '../../../contract/api/objects.ts'
  import type { RunJob } from '../../../contract/tracking/run.ts'
  import { commandText } from '../../../contract/workload/command-text.ts'
  import { summariesOf } from '../../../contract/workload/task-use.ts'
  import { getConsole } from '../../app/context.ts'
  import { datasetHref, href, modelHref } from '../../app/routes.ts'
  import { t } from '../../messages/job-summary.ts'
  import Card from '../../ui/Card.svelte'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import Facts, { type Fact } from '../../ui/Facts.svelte'
  import { bytes, cores, percent, share, short } from '../../ui/format.ts'
  import Meter from '../../ui/Meter.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'

  interface Props {
    job: RunJob
    /** The experiment's usage metrics, if the page has them already. */
    series?: readonly MetricSeries[]
    /** Further facts, which are shown first. */
    facts?: readonly Fact[]
  }
  const { job, series, facts = [] }: Props = $props()
  const { api, cluster } = getConsole()
  const experiment = $derived(job.experiment)
  const isActive = $derived(cluster.experiment(experiment)?.finished_at === null)
  // Downsampling retains the peaks. If the experiment is deleted or not shared, only the limits are shown.
  const usage = new Reading(() =>
    api.call('experiments.metrics', { params: { experiment }, query: { source: 'node', max_points: 20 } }),
  )
  $effect(() => {
    if (series) return
    return isActive ? poll(usage, 5000) : void usage.refresh()
  })

  const [used] = $derived(
    summariesOf((series ?? usage.value?.series ?? []).filter(({ task }) => task === job.task)),
  )
  const resources = $derived([
    { name: t.cpus, limit: job.resources.cpu, peak: used?.cpu?.peak, format: cores },
    { name: t.memory, limit: job.resources.memory, peak: used?.memory?.peak, format: bytes },
    { name: t.gpus, limit: job.resources.gpu, peak: undefined, format: String },
  ])
  const shown: Fact[] = $derived([
    ...facts,
    ...(job.environment ? [{ name: t.environment, value: job.environment }] : []),
    ...(job.git ? [{ name: t.commit, value: commit }] : []),
    ...(job.inputs.length ? [{ name: t.inputs, value: inputs }] : []),
    ...resources
      .filter(({ limit, peak }) => limit && peak === undefined)
      .map(({ name, limit, format }) => ({ name, value: format(limit) })),
  ])

  function inputHref(input: string): string {
    if (input.startsWith('dataset://')) return datasetHref(input.slice('dataset://'.length))
    if (/^[^/]+\/[^/]+@\d+$/.test(input)) return modelHref(input)
    const [id = '', ...path] = input.split('/')
    return href('experiment', { id }, { tab: 'artifacts', input: path.join('/') })
  }
</script>

{#snippet commit()}
  {const git = $derived(job.git!)}
  <code title={git.commit}>{short(git.commit)}</code>
  {#if git.branch}({git.branch}){/if}
  {#if git.dirty}<a href={href('experiment', { id: experiment }, { tab: 'spec' })}>{t.dirty}</a>{/if}
{/snippet}
{#snippet inputs()}
  {#each new Set(job.inputs) as input (input)}<div><a href={inputHref(input)}>{input}</a></div>{/each}
{/snippet}

<Card title={t.title}>
  {#if job.command.length}<CodeBlock code={commandText(job.command)} />{/if}
  {#if shown.length}<Facts facts={shown} />{/if}
  {#if used}
    <div class="meters">
      {#each resources.filter(({ peak }) => peak !== undefined) as { name, limit, peak, format } (name)}
        <Meter
          label={name}
          value={share(peak, limit)}
          text={t.peakOf(format(peak), format(limit))}
          scarce={name === t.memory}
        />
      {/each}
      {#each used.gpus as { busy, memory }, index (index)}
        <Meter
          label={t.gpu(index)}
          value={share(busy?.peak, 100)}
          text={t.peak(`${percent(busy?.peak)}, ${bytes(memory?.peak)}`)}
        />
      {/each}
    </div>
  {/if}
</Card>

<style>
  .meters {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(15rem, 100%), 1fr));
    gap: 0.75rem 2.5rem;
    margin-top: 0.5rem;
  }
</style>
